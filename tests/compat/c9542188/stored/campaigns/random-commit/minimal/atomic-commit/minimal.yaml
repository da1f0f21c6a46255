name: random-commit-minimal
title: A minimal scenario for atomic-commit
text: |
  Property: a node decides commit only if all participants voted yes. Violated: n1 decided
  commit, but n3 had not voted yes (transaction T1).
protocol: two-phase-commit
checks:
- atomic-commit: {bound: 2.1s}
mistake: counts-silence-as-yes
nodes: [n1, n3]
duration: 9.980421s
workload:
- at: 4.0922s
  node: n1
  invoke: Transact
  with:
    read: [n2/x, n3/x, n4/x, n5/x]
    add: {n2/x: 1, n3/x: 1, n4/x: 1, n5/x: 1}
faults:
- at: 2.9653s
  until: 4.6555s
  partition:
  - [n3]
  keep_in_flight: true
  optional: true
seeds: [2]
