"""A minimal scenario for eventually-perfect.

Property: correct nodes stop suspecting each other within the time bound after the last fault.
Violated at 18.000s: n1 is up, n2 must trust it from 18s on, and still did not at 18s.
Fault: n1 pauses at 6s and resumes at 8s.

steps (bundled code is in splitbrain/protocols/detectors/)
  #15   6.000s  n1  pauses for 2s
  #17   7.320s  n2  timer Expire(detector=heartbeat, peer=n1): suspected [] → [[heartbeat, n1]]; emits Suspect(detector=heartbeat, peer=n1)  [heartbeat.py:242]
  #22   8.020s  n2  receives Heartbeat(generation=1, sequence=4) from n1: watched[n1].heard [1, 3] → [1, 4]; likewise at least 5 more times, until 16.320s  [heartbeat.py:193]
  #39  16.300s  n1  timer BeatDue: sequence 8 → 9, beat_due_us 16299607 → 18299607; sends Heartbeat(generation=1, sequence=9) to n2; sets BeatDue for 2s  [heartbeat.py:166]
  #40  16.320s  n2  receives Heartbeat(generation=1, sequence=9) from n1: watched[n1].heard [1, 8] → [1, 9]  [heartbeat.py:193]

state at the violation
  n1  watched[n1]=absent
  n2  watched[n1]=Watch(heard=[1, 9], …)

This test fails until the bug is fixed. Without the line `mistake: never-trusts-again` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 4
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
duration: 18.5s
faults:
- {at: 6s, until: 8s, pause: n1}
seeds: [4]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30)
