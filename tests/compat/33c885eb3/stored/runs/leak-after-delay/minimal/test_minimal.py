"""A minimal scenario for always: nothing_spreads_late.

Property: "Only a calm goes beyond the two seconds that the scenarios last" must hold after every
  step.
Violated at 2.201s: the predicate is false.
Fault: from 0s on all messages: delayed by 1h.

steps (bundled code is in splitbrain/protocols/dissemination/)
  #4   0.100s  n1  invokes Publish(rumor=r1): known[r1]=0; hot[r1]=Heat(counter=0, needed=None); emits Learned(rumor=r1); returns ok None  [rumor.py:180]
  #5   0.200s  n2  timer CycleDue(cycle=1): cycle 0 → 1; sends Exchange(rumors=[], cycle=1) to n3  [rumor.py:188]
  #7   0.200s  n3  timer CycleDue(cycle=1): cycle 0 → 1; sends Exchange(rumors=[], cycle=1) to n1  [rumor.py:188]
  #9   0.200s  n1  timer CycleDue(cycle=1): cycle 0 → 1; sends Exchange(rumors=[r1], cycle=1) to n3  [rumor.py:188]
  #11  0.400s  n2  timer CycleDue(cycle=2): cycle 1 → 2; sends Exchange(rumors=[], cycle=2) to n3  [rumor.py:188]
  #13  0.400s  n3  timer CycleDue(cycle=2): cycle 1 → 2; sends Exchange(rumors=[], cycle=2) to n2  [rumor.py:188]
  #15  0.400s  n1  timer CycleDue(cycle=2): cycle 1 → 2; sends Exchange(rumors=[r1], cycle=2) to n3  [rumor.py:188]
  #17  0.600s  n2  timer CycleDue(cycle=3): cycle 2 → 3; sends Exchange(rumors=[], cycle=3) to n3  [rumor.py:188]
  #19  0.600s  n3  timer CycleDue(cycle=3): cycle 2 → 3; sends Exchange(rumors=[], cycle=3) to n2  [rumor.py:188]
  #21  0.600s  n1  timer CycleDue(cycle=3): cycle 2 → 3; sends Exchange(rumors=[r1], cycle=3) to n2  [rumor.py:188]
  #23  0.800s  n2  timer CycleDue(cycle=4): cycle 3 → 4; sends Exchange(rumors=[], cycle=4) to n1  [rumor.py:188]
  #25  0.800s  n3  timer CycleDue(cycle=4): cycle 3 → 4; sends Exchange(rumors=[], cycle=4) to n2  [rumor.py:188]
  #27  0.800s  n1  timer CycleDue(cycle=4): cycle 3 → 4; sends Exchange(rumors=[r1], cycle=4) to n2  [rumor.py:188]
  #29  1.000s  n2  timer CycleDue(cycle=5): cycle 4 → 5; sends Exchange(rumors=[], cycle=5) to n3  [rumor.py:188]
  #31  1.000s  n3  timer CycleDue(cycle=5): cycle 4 → 5; sends Exchange(rumors=[], cycle=5) to n1  [rumor.py:188]
  #33  1.000s  n1  timer CycleDue(cycle=5): cycle 4 → 5; sends Exchange(rumors=[r1], cycle=5) to n3  [rumor.py:188]
  #35  1.200s  n2  timer CycleDue(cycle=6): cycle 5 → 6; sends Exchange(rumors=[], cycle=6) to n1  [rumor.py:188]
  #37  1.200s  n3  timer CycleDue(cycle=6): cycle 5 → 6; sends Exchange(rumors=[], cycle=6) to n2  [rumor.py:188]
  #39  1.200s  n1  timer CycleDue(cycle=6): cycle 5 → 6; sends Exchange(rumors=[r1], cycle=6) to n2  [rumor.py:188]
  #41  1.400s  n2  timer CycleDue(cycle=7): cycle 6 → 7; sends Exchange(rumors=[], cycle=7) to n3  [rumor.py:188]
  #43  1.400s  n3  timer CycleDue(cycle=7): cycle 6 → 7; sends Exchange(rumors=[], cycle=7) to n2  [rumor.py:188]
  #45  1.400s  n1  timer CycleDue(cycle=7): cycle 6 → 7; sends Exchange(rumors=[r1], cycle=7) to n2  [rumor.py:188]
  #47  1.600s  n2  timer CycleDue(cycle=8): cycle 7 → 8; sends Exchange(rumors=[], cycle=8) to n3  [rumor.py:188]
  #49  1.600s  n3  timer CycleDue(cycle=8): cycle 7 → 8; sends Exchange(rumors=[], cycle=8) to n2  [rumor.py:188]
  #51  1.600s  n1  timer CycleDue(cycle=8): cycle 7 → 8; sends Exchange(rumors=[r1], cycle=8) to n3  [rumor.py:188]
  #53  1.800s  n2  timer CycleDue(cycle=9): cycle 8 → 9; sends Exchange(rumors=[], cycle=9) to n3  [rumor.py:188]
  #55  1.800s  n3  timer CycleDue(cycle=9): cycle 8 → 9; sends Exchange(rumors=[], cycle=9) to n1  [rumor.py:188]
  #57  1.800s  n1  timer CycleDue(cycle=9): cycle 8 → 9; sends Exchange(rumors=[r1], cycle=9) to n2  [rumor.py:188]
  #59  2.000s  n2  timer CycleDue(cycle=10): cycle 9 → 10; sends Exchange(rumors=[], cycle=10) to n3  [rumor.py:188]
  #61  2.000s  n3  timer CycleDue(cycle=10): cycle 9 → 10; sends Exchange(rumors=[], cycle=10) to n1  [rumor.py:188]
  #63  2.000s  n1  timer CycleDue(cycle=10): cycle 9 → 10; sends Exchange(rumors=[r1], cycle=10) to n2  [rumor.py:188]
  #64  2.000s  n2  Exchange(rumors=[r1], cycle=10) from n1 to n2 is delayed by 60min
  #65  2.200s  n2  timer CycleDue(cycle=11): cycle 10 → 11; sends Exchange(rumors=[], cycle=11) to n1  [rumor.py:188]
  #66  2.200s  n3  timer CycleDue(cycle=11): cycle 10 → 11; sends Exchange(rumors=[], cycle=11) to n1  [rumor.py:188]
  #67  2.200s  n1  timer CycleDue(cycle=11): cycle 10 → 11; sends Exchange(rumors=[r1], cycle=11) to n2  [rumor.py:203]
  #70  2.201s  n2  receives Exchange(rumors=[r1], cycle=11) from n1: known[r1]=11; hot[r1]=Heat(counter=0, needed=None); emits Learned(rumor=r1)  [rumor.py:180]

state at the violation
  n1  known[r1]=0
  n2  known[r1]=11
  n3  known[r1]=absent

Without its fault, this seed does not fail this way.

This test fails until the bug is fixed.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 1
SCENARIO = """\
name: leak-after-delay-minimal
title: "A minimal scenario for always: nothing_spreads_late"
protocol: gossip
parameters: {period: 200ms, mode: push-pull, k: null}
nodes: 3
faults:
- {at: 0s, link: all, delay: 1h}
workload:
- at: 100ms
  node: n1
  invoke: Publish
  with: {rumor: r1}
checks:
- delivered-to-all
- always:
    that: "properties:nothing_spreads_late"
duration: 2s
seeds: [1]
release: '2.0'
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="2.0.0")
