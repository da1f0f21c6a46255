"""A minimal scenario for eventually-perfect.

Property: correct nodes stop suspecting each other within the time bound after the last fault.
Violated at 25.000s: n1 is up, but n2 still suspected it at the deadline of 25s.
Fault: n1 pauses at 9s and resumes at 15s.

steps (bundled code is in splitbrain/protocols/)
  #1    0.000s  n2  starts: generation 0 → 1; watched[n1]=Watch(heard=[0, 0], …), beat_due_us None → 2000000; sets BeatDue for 1.68s, sets Expire(detector=heartbeat, peer=n1) for 8s  [detectors/heartbeat.py:178]
  #17   7.956s  n2  receives Heartbeat(generation=1, sequence=4) from n1: watched[n1].heard [1, 3] → [1, 4]; sets Expire(detector=heartbeat, peer=n1) for 6s  [seeded_bugs/detectors.py:251]
  #19   9.000s  n1  pauses for 6s
  #23  13.956s  n2  timer Expire(detector=heartbeat, peer=n1): suspected [] → [[heartbeat, n1]]; emits Suspect(detector=heartbeat, peer=n1)  [detectors/heartbeat.py:309]
  #47  23.682s  n2  timer BeatDue: sequence 11 → 12, beat_due_us 23682209 → 25682209; sends Heartbeat(generation=1, sequence=12) to n1; sets BeatDue for 2s  [detectors/heartbeat.py:216]
  #50  23.956s  n2  receives Heartbeat(generation=1, sequence=12) from n1: watched[n1].heard [1, 11] → [1, 12]  [seeded_bugs/detectors.py:250]

state at the violation
  n1  watched[n1]=absent
  n2  watched[n1]=Watch(heard=[1, 12], …)

n2 still suspects n1, whose last message to it, Heartbeat from n1, arrived at 23.956s.
Without its fault, this seed does not fail this way.

This test fails until the bug is fixed. Without the line `mistake: never-trusts-again` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 1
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
duration: 25.375s
faults:
- {at: 9s, until: 15s, pause: n1}
seeds: [1]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.8")
