"""A minimal scenario for eventually-perfect.

Property: correct nodes stop suspecting each other within the time bound after the last fault.
Violated at 34.909s: n2 is up, but n1 still suspected it at the deadline of 34.909s.
Fault: n1 pauses at 22.644s and resumes at 24.909s (senders served in any order).

steps (bundled code is in splitbrain/protocols/)
  #93   22.644s  n1  pauses for 2.27s
  #100  24.909s  n1  timer Expire(detector=fixed, peer=n2): suspected [] → [[fixed, n2]]; emits Suspect(detector=fixed, peer=n2)  [detectors/heartbeat.py:307]
  #101  24.909s  n1  receives Heartbeat(generation=1, sequence=23) from n2 (sent 2.13s earlier): watched[n2].heard [1, 22] → [1, 23]; likewise at least 12 more times, until 34.801s  [seeded_bugs/detectors.py:250]
  #144  34.801s  n1  receives Heartbeat(generation=1, sequence=35) from n2: watched[n2].heard [1, 34] → [1, 35]  [seeded_bugs/detectors.py:250]

state at the violation
  n1  watched[n2]=Watch(heard=[1, 35], …)
  n2  watched[n2]=absent

Cause: n1 still suspects n2, whose last message to it, Heartbeat from n2, arrived at 34.801s.

This test fails until the bug is fixed. Without the line `mistake: never-trusts-again` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 119
SCENARIO = """\
name: auto-pauses-minimal
title: A minimal scenario for eventually-perfect
protocol: heartbeat
mistake: never-trusts-again
parameters:
  interval: 1s
  detectors:
    fixed: {timeout: 3s}
nodes: 2
link: {latency: 20ms}
checks:
- eventually-perfect: {bound: 10s}
duration: 40.75s
faults:
- {at: 22.644s, until: 24.909s, pause: n1, interleave: true, optional: true}
seeds: [119]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.7")
