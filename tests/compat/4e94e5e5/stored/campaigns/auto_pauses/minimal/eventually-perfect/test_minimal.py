"""A minimal scenario for eventually-perfect.

Property: correct nodes stop suspecting each other within the time bound after the last fault.
Violated at 37.000s: n2 is up, but n1 still suspected it at the deadline of 37s.
Fault: from 24s to 27s n1 is cut off from all others.

steps (bundled code is in splitbrain/protocols/)
  #0     0.000s  n1  starts: generation 0 → 1; watched[n2]=Watch(heard=[0, 0], …), beat_due_us None → 1000000; sets BeatDue for 157ms, sets Expire(detector=fixed, peer=n2) for 4s  [detectors/heartbeat.py:178]
  #97   23.655s  n1  receives Heartbeat(generation=1, sequence=24) from n2: watched[n2].heard [1, 23] → [1, 24]; sets Expire(detector=fixed, peer=n2) for 3s  [seeded_bugs/detectors.py:251]
  #111  26.635s  n1  Heartbeat(generation=1, sequence=27) from n2 to n1 is dropped (partition)
  #112  26.655s  n1  timer Expire(detector=fixed, peer=n2): suspected [] → [[fixed, n2]]; emits Suspect(detector=fixed, peer=n2)  [detectors/heartbeat.py:309]
  #150  36.157s  n1  timer BeatDue: sequence 36 → 37, beat_due_us 36156660 → 37156660; sends Heartbeat(generation=1, sequence=37) to n2; sets BeatDue for 1s  [detectors/heartbeat.py:216]
  #153  36.655s  n1  receives Heartbeat(generation=1, sequence=37) from n2: watched[n2].heard [1, 36] → [1, 37]  [seeded_bugs/detectors.py:250]

state at the violation
  n1  watched[n2]=Watch(heard=[1, 37], …)
  n2  watched[n2]=absent

n1 still suspects n2, whose last message to it, Heartbeat from n2, arrived at 36.655s.
Without its fault, this seed does not fail this way.

This test fails until the bug is fixed. Without the line `mistake: never-trusts-again` it passes.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 120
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
duration: 41s
faults:
- at: 24s
  until: 27s
  partition: {isolate: n1}
  optional: true
seeds: [120]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.8")
