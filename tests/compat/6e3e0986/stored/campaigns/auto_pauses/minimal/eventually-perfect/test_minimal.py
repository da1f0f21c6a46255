"""A minimal scenario for eventually-perfect.

Property: correct nodes stop suspecting each other within the time bound after the last fault.
Violated at 34.909s: n1 is up, but n2 still suspected it at the deadline of 34.909s.
Fault: n1 pauses at 22.644s and resumes at 24.909s.

steps (bundled code is in splitbrain/protocols/detectors/)
  #91   22.644s  n1  pauses for 2.27s
  #94   24.713s  n2  timer Expire(detector=fixed, peer=n1): suspected [] → [[fixed, n1]]; emits Suspect(detector=fixed, peer=n1)  [heartbeat.py:285]
  #102  24.929s  n2  receives Heartbeat(generation=1, sequence=25) from n1: watched[n1].heard [1, 22] → [1, 25]; likewise at least 10 more times, until 34.713s  [heartbeat.py:226]
  #140  34.713s  n2  receives Heartbeat(generation=1, sequence=35) from n1: watched[n1].heard [1, 34] → [1, 35]  [heartbeat.py:226]

state at the violation
  n1  watched[n1]=absent
  n2  watched[n1]=Watch(heard=[1, 35], …)

This test fails until the bug is fixed. Without the line `mistake: never-trusts-again` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 2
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
- {at: 22.644s, until: 24.909s, pause: n1, optional: true}
seeds: [2]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.6")
