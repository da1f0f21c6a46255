"""A minimal scenario for eventually-perfect.

Property: correct nodes stop suspecting each other within the time bound after the last fault.
Violated at 25.000s: n1 is up, but n2 still suspected it at the deadline of 25s.
Fault: n1 pauses at 9s and resumes at 15s.

steps (bundled code is in splitbrain/protocols/)
  #19   9.000s  n1  pauses for 6s
  #23  13.956s  n2  timer Expire(detector=heartbeat, peer=n1): suspected [] → [[heartbeat, n1]]; emits Suspect(detector=heartbeat, peer=n1)  [detectors/heartbeat.py:307]
  #30  15.020s  n2  receives Heartbeat(generation=1, sequence=7) from n1: watched[n1].heard [1, 4] → [1, 7]; likewise at least 5 more times, until 23.956s  [seeded_bugs/detectors.py:250]
  #49  23.936s  n1  timer BeatDue: sequence 11 → 12, beat_due_us 23935525 → 25935525; sends Heartbeat(generation=1, sequence=12) to n2; sets BeatDue for 2s  [detectors/heartbeat.py:214]
  #50  23.956s  n2  receives Heartbeat(generation=1, sequence=12) from n1: watched[n1].heard [1, 11] → [1, 12]  [seeded_bugs/detectors.py:250]

state at the violation
  n1  watched[n1]=absent
  n2  watched[n1]=Watch(heard=[1, 12], …)

Cause: n2 still suspects n1, whose last message to it, Heartbeat from n1, arrived at 23.956s.
Defaults have changed since 0.5: timeout of the detector heartbeat is 6s (was 3s); initial_grace
  of the detector heartbeat is 8s (was 10s). The run fails too with the former values, which
  `release: "0.5"` restores.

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
    check_regression(SCENARIO, SEED, more_seeds=30, release="0.7")
