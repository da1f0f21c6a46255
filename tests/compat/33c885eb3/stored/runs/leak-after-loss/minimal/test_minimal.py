"""A minimal scenario for always: nothing_spreads_late.

Property: "Only a calm goes beyond the two seconds that the scenarios last" must hold after every
  step.
Violated at 3.001s: the predicate is false.

steps (bundled code is in splitbrain/protocols/dissemination/)
  #3   0.100s  n1  invokes Publish(rumor=r1): known[r1]=0; hot[r1]=Heat(counter=0, needed=None); emits Learned(rumor=r1); returns ok None  [rumor.py:180]
  #4   1.000s  n2  timer CycleDue(cycle=1): cycle 0 → 1; sends Exchange(rumors=[], cycle=1) to n3  [rumor.py:188]
  #6   1.000s  n3  timer CycleDue(cycle=1): cycle 0 → 1; sends Exchange(rumors=[], cycle=1) to n1  [rumor.py:188]
  #8   1.000s  n1  timer CycleDue(cycle=1): cycle 0 → 1; sends Exchange(rumors=[r1], cycle=1) to n3  [rumor.py:188]
  #10  2.000s  n2  timer CycleDue(cycle=2): cycle 1 → 2; sends Exchange(rumors=[], cycle=2) to n3  [rumor.py:188]
  #12  2.000s  n3  timer CycleDue(cycle=2): cycle 1 → 2; sends Exchange(rumors=[], cycle=2) to n2  [rumor.py:188]
  #13  2.000s  n2  Exchange(rumors=[], cycle=2) from n3 to n2 is dropped (loss)
  #14  2.000s  n1  timer CycleDue(cycle=2): cycle 1 → 2; sends Exchange(rumors=[r1], cycle=2) to n3  [rumor.py:188]
  #16  3.000s  n2  timer CycleDue(cycle=3): cycle 2 → 3; sends Exchange(rumors=[], cycle=3) to n3  [rumor.py:188]
  #17  3.000s  n3  timer CycleDue(cycle=3): cycle 2 → 3; sends Exchange(rumors=[], cycle=3) to n2  [rumor.py:188]
  #18  3.000s  n1  timer CycleDue(cycle=3): cycle 2 → 3; sends Exchange(rumors=[r1], cycle=3) to n2  [rumor.py:203]
  #21  3.001s  n2  receives Exchange(rumors=[r1], cycle=3) from n1: known[r1]=3; hot[r1]=Heat(counter=0, needed=None); emits Learned(rumor=r1)  [rumor.py:180]

state at the violation
  n1  known[r1]=0
  n2  known[r1]=3
  n3  known[r1]=absent

This test fails until the bug is fixed.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 1
SCENARIO = """\
name: leak-after-loss-minimal
title: "A minimal scenario for always: nothing_spreads_late"
protocol: gossip
nodes: 3
link: {loss: 99%}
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
parameters: {mode: push-pull, k: null}
seeds: [1]
release: '2.0'
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="2.0.0")
