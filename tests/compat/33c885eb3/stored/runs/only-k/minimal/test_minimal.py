"""A minimal scenario for finally: all_or_none_know.

Property: all_or_none_know must hold at the end of the run.
Violated at 10.000s: the predicate is false.

steps (bundled code is in splitbrain/protocols/dissemination/)
  #8   0.100s  n1  invokes Publish(rumor=r1): known[r1]=0; hot[r1]=Heat(counter=0, needed=None); emits Learned(rumor=r1); returns ok None; sets CycleDue(cycle=1) for 900ms  [rumor.py:180]
  #22  3.001s  n5  receives Push(rumors=[r1], cycle=3) from n1: known[r1]=3; cycle 0 → 3, hot[r1]=Heat(counter=0, needed=None); emits Learned(rumor=r1); sends Feedback(cycle=3, needed=[r1], known=[]) to n1; sets CycleDue(cycle=4) for 999ms  [rumor.py:180]
  #25  3.001s  n2  receives Push(rumors=[r1], cycle=3) from n3: known[r1]=3; cycle 0 → 3, hot[r1]=Heat(counter=0, needed=None); emits Learned(rumor=r1); sends Feedback(cycle=3, needed=[r1], known=[]) to n3; sets CycleDue(cycle=4) for 999ms  [rumor.py:180]
  #38  4.001s  n4  receives Push(rumors=[r1], cycle=4) from n5: known[r1]=4; cycle 0 → 4, hot[r1]=Heat(counter=0, needed=None); emits Learned(rumor=r1); sends Feedback(cycle=4, needed=[r1], known=[]) to n5; sets CycleDue(cycle=5) for 999ms  [rumor.py:180]
  #50  5.001s  n1  receives Push(rumors=[r1], cycle=5) from n4: sends Feedback(cycle=5, needed=[], known=[r1]) to n4  [rumor.py:228]
  #52  5.002s  n4  receives Feedback(cycle=5, needed=[], known=[r1]) from n1: hot[r1].needed None → False  [rumor.py:258]
  #54  6.000s  n4  timer CycleDue(cycle=6): hot[r1] Heat(counter=0, needed=False) → absent; cycle 5 → 6; emits Removed(rumor=r1)  [rumor.py:269]

state at the violation
  n1      known[r1]=0
  n2, n5  known[r1]=3
  n3, n8  known[r1]=2
  n4      known[r1]=4
  n6      known[r1]=1
  n7      known[r1]=absent

No injected fault preceded the violation.

This test fails until the bug is fixed.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 2
SCENARIO = """\
name: only-k-minimal
title: "A minimal scenario for finally: all_or_none_know"
protocol: gossip
parameters: {k: 1}
nodes: 8
workload:
- at: 100ms
  node: n1
  invoke: Publish
  with: {rumor: r1}
checks:
- finally:
    that: "properties:all_or_none_know"
duration: 10s
seeds: [2]
release: '2.0'
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="2.0.0")
