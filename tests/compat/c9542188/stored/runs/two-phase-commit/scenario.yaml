name: two-phase-commit
title: two-phase-commit
protocol: two-phase-commit
nodes: 8
faults:
- {at: 2s, crash: n2, for: 2s}
checks:
- atomic-commit: {bound: 2.1s}
- atomic-transactions
duration: 7.2s
workload:
- at: 0s
  every: 600ms
  times: 8
  node: n1
  invoke: Transact
  with:
    read: [n2/x, n3/x, n4/x, n5/x, n6/x, n7/x]
    add: {n2/x: 1, n3/x: 1, n4/x: 1, n5/x: 1, n6/x: 1, n7/x: 1}
- at: 1.9985s
  node: n1
  invoke: Transact
  with:
    read: [n2/x, n3/x, n4/x, n5/x, n6/x, n7/x]
    add: {n2/x: 1, n3/x: 1, n4/x: 1, n5/x: 1, n6/x: 1, n7/x: 1}
