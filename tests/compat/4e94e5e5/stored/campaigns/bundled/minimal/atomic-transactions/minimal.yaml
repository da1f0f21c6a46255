name: fuzz-two-phase-commit-minimal
title: A minimal scenario for atomic-transactions
text: |
  Property: every transaction appears to take effect atomically, on all shards at once.
  Violated: n3's transaction T2 returned n1/x=None; expected n1/x=None, n2/y=None.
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
checks: [atomic-transactions]
duration: 332.281ms
mistake: counts-silence-as-yes
seeds: [1]
