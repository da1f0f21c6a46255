"""A minimal scenario for eventually-perfect.

Property: correct nodes stop suspecting each other within the time bound after the last fault.
Violated at 20.000s: n3 is up, but n1 still suspected it at the deadline of 20s.
Fault: n3 crashes at 5s and recovers at 7s.

steps (bundled code is in splitbrain/protocols/detectors/)
  #13   3.857s  n1  receives Heartbeat(generation=1, sequence=2) from n3: watched[n3].heard [1, 1] → [1, 2]; sets Expire(detector=heartbeat, peer=n3) for 9s  [heartbeat.py:256]
  #16   5.000s  n3  crashes for 2s: loses sequence=2, beat_due_us=6855888
  #25   7.000s  n3  restarts: generation 1 → 2; beat_due_us None → 10000000, watched[n1].heard=[0, 0] ([1, 1] before the crash), …; emits Trust(detector=heartbeat, peer=n1), Trust(detector=heartbeat, peer=n2); sets Expire(detector=heartbeat, peer=n1) for 12s, sets Expire(detector=heartbeat, peer=n2) for 12s and 1 more  [changed.py:30]
                *   Cause, in on_start: ctx.cancel_timer(BeatDue())
                *   yours:   does not set BeatDue
                *   bundled: sets BeatDue for 0us to 3s
  #38  12.857s  n1  timer Expire(detector=heartbeat, peer=n3): suspected [] → [[heartbeat, n3]]; emits Suspect(detector=heartbeat, peer=n3)  [heartbeat.py:309]

state at the violation
  n1, n2  watched[n3]=Watch(heard=[1, 2], …)
  n3      watched[n3]=absent

n1 still suspects n3, whose last message to it, Heartbeat from n3, arrived at 3.857s.
Without its fault, this seed does not fail this way.

This test fails until the bug is fixed. The module changed must be importable.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 1
SCENARIO = """\
name: departure-minimal
title: A minimal scenario for eventually-perfect
protocol: "changed:SlowAndQuiet"
nodes: 3
faults:
- {at: 5s, until: 7s, crash: n3}
checks:
- eventually-perfect: {bound: 13s}
duration: 20.21875s
seeds: [1]
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="1.1")
