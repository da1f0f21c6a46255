name: random-commit-minimal
title: A minimal scenario for atomic-transactions
text: |
  Property: every transaction appears to take effect atomically, on all shards at once.
  Violated: n1's transaction T1 returned n3/x=None, n5/x=None; expected n2/x=None, n3/x=None,
  n4/x=None, n5/x=None.
protocol: two-phase-commit
checks: [atomic-transactions]
mistake: counts-silence-as-yes
nodes: 2
duration: 9.889618s
workload:
- at: 6.5375s
  node: n1
  invoke: Transact
  with:
    read: [n2/x, n3/x, n4/x, n5/x]
    add: {n2/x: 1, n3/x: 1, n4/x: 1, n5/x: 1}
faults:
- at: 4.7378s
  until: 7.0857s
  partition: {from: all, to: n1}
  keep_in_flight: true
  optional: true
seeds: [2]
