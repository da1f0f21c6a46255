"""A minimal scenario for always: nothing_is_forgotten.

Property: nothing_is_forgotten must hold after every step.
Violated at 0.077s: the predicate is false.

steps
  #5  0.041s  n1  invokes Propose(value=7): values [] → [7], count 0 → 1; returns ok None  [ballot.py:25]
  #8  0.076s  n1  invokes Propose(value=10): values [7] → [7, 10], count 1 → 2; returns ok None  [ballot.py:25]
  #9  0.077s  n1  invokes Propose(value=11): values [7, 10] → [10, 11], count 2 → 3; returns ok None  [ballot.py:25]

state at the violation
  n1  count=3, values=[10, 11]
  n2  count=0, values=[]
  n3  count=2, values=[6, 8]
  n4  count=1, values=[9]

No injected fault preceded the violation.

This test fails until the bug is fixed. The module ballot must be importable.
"""  # noqa: E501

from splitbrain.testing import check_regression

SEED = 1
SCENARIO = """\
name: fuzz-any-minimal
title: "A minimal scenario for always: nothing_is_forgotten"
checks:
- recovers: {bound: off}
- always:
    that: "ballot:nothing_is_forgotten"
    view: durable
link: {latency: 1ms..5ms}
time_scale: 100ms
duration: 77.536ms
nodes: 4
node_parameters: {}
protocol: "ballot:Ballot"
workload:
- at: 41.237ms
  node: n3
  invoke: Propose
  with: {value: 6}
  reuse: {value: new}
- at: 41.354ms
  node: n1
  invoke: Propose
  with: {value: 7}
  reuse: {value: new}
- at: 47.021ms
  node: n3
  invoke: Propose
  with: {value: 8}
- at: 73.874ms
  node: n4
  invoke: Propose
  with: {value: 9}
  reuse: {value: new}
- at: 75.671ms
  node: n1
  invoke: Propose
  with: {value: 10}
  reuse: {value: new}
- at: 77.251ms
  node: n1
  invoke: Propose
  with: {value: 11}
  reuse: {value: new}
fitted:
  family: any
  refused: []
  unserved: []
seeds: [1]
release: '2.0'
"""


def test_minimal() -> None:
    check_regression(SCENARIO, SEED, more_seeds=30, release="2.0.0")
