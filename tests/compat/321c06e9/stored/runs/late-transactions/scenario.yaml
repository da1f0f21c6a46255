name: late-transactions
title: late-transactions
protocol: "changed:AbortsAfterRestart"
nodes: 3
faults:
- {at: 1s, crash: n1, for: 500ms}
checks:
- atomic-commit: {bound: 2.1s}
- atomic-transactions
- recovers: {tolerates: auto}
duration: 10s
workload:
- at: 197ms
  every: 197ms
  times: 40
  node: n1
  invoke: Transact
  with:
    read:
    - "n2/k{i}"
    - "n3/k{i}"
    add:
      "n2/k{i}": 1
      "n3/k{i}": 1
- at: 0s
  node: n1
  invoke: Transact
  with:
    read: [n2/x, n3/x]
    add: {n2/x: 1, n3/x: 1}
- at: 998.5ms
  node: n1
  invoke: Transact
  with:
    read: [n2/x, n3/x]
    add: {n2/x: 1, n3/x: 1}
- at: 3.6s
  every: 2.15s
  times: 3
  node: n1
  invoke: Transact
  with:
    read: [n2/x, n3/x]
    add: {n2/x: 1, n3/x: 1}
