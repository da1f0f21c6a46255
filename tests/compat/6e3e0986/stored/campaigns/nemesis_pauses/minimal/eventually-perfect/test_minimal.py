"""A minimal scenario for eventually-perfect.

Property: correct nodes stop suspecting each other within the time bound after the last fault.
Violated at 30.000s: n1 is up, but n2 still suspected it at the deadline of 30s.
Fault: n1 pauses at 15s and resumes at 20s.

steps (bundled code is in splitbrain/protocols/detectors/)
  #31  15.000s  n1  pauses for 5s
  #34  19.406s  n2  timer Expire(detector=heartbeat, peer=n1): suspected [] → [[heartbeat, n1]]; emits Suspect(detector=heartbeat, peer=n1)  [heartbeat.py:285]
  #42  20.020s  n2  receives Heartbeat(generation=1, sequence=10) from n1: watched[n1].heard [1, 7] → [1, 10]; likewise at least 5 more times, until 29.406s  [heartbeat.py:226]
  #59  29.386s  n1  timer BeatDue: sequence 14 → 15, beat_due_us 29385680 → 31385680; sends Heartbeat(generation=1, sequence=15) to n2; sets BeatDue for 2s  [heartbeat.py:195]
  #60  29.406s  n2  receives Heartbeat(generation=1, sequence=15) from n1: watched[n1].heard [1, 14] → [1, 15]  [heartbeat.py:226]

state at the violation
  n1  watched[n1]=absent
  n2  watched[n1]=Watch(heard=[1, 15], …)

This test fails until the bug is fixed. Without the line `mistake: never-trusts-again` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 2
SCENARIO = """\
name: nemesis-pauses-minimal
title: A minimal scenario for eventually-perfect
protocol: heartbeat
mistake: never-trusts-again
parameters: {interval: 2s}
nodes: 2
link: {latency: 20ms}
checks:
- eventually-perfect: {bound: 10s}
duration: 30.25s
faults:
- {at: 15s, until: 20s, pause: n1}
seeds: [2]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.6")
