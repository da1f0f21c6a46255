name: fuzz-two-phase-commit-minimal
title: A minimal scenario for atomic-commit
text: |
  Property: a node decides commit only if all participants voted yes. Violated: n3 decided
  commit, but n2 had not voted yes (transaction T3), after the link lost Vote from n2 to n3.
protocol: two-phase-commit
parameters:
  vote_timeout: 30ms
  inquire: 10ms
  resend: 30ms
  shards: [n3, n2, n1]
  presume: abort
  cooperative: false
nodes: 5
link: {latency: 1ms..8ms, loss: 3%, duplicate: 0%}
workload:
- at: 1.1ms
  node: n1
  invoke: Transact
  with:
    add: {n1/a: 20, n3/b: 20}
- at: 5.4ms
  node: n3
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a1, n2/y: a1}
- at: 6.5ms
  node: n3
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b1}
- at: 7.6ms
  node: n1
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c1, n2/w: c1, n3/z: c1}
- at: 8.6ms
  node: n5
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 9.7ms
  node: n2
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 10.8ms
  node: n4
  invoke: Transact
  with:
    read: [n2/w]
    write: {n2/w: d1}
- at: 11.9ms
  node: n2
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
- at: 19.5ms
  node: n5
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write: {n1/x: a2, n2/y: a2}
- at: 22.7ms
  node: n1
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write: {n3/z: b2}
- at: 26ms
  node: n1
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write: {n1/x: c2, n2/w: c2, n3/z: c2}
checks:
- atomic-commit: {bound: 2s, may_block: coordinator-down}
duration: 332.281ms
mistake: counts-silence-as-yes
seeds: [77]
