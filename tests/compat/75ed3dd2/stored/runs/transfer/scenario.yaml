name: transfer
title: Money moves between two shards while one of them crashes
protocol: two-phase-commit
parameters: {vote_timeout: 200ms, inquire: 100ms, resend: 200ms}
nodes: 3
link: {latency: 1ms..10ms}
workload:
- at: 100ms
  node: n1
  invoke: Transact
  with:
    write: {n1/a: 100, n2/b: 100}
- at: 200ms
  every: 90ms
  times: 10
  node: {random: 1}
  invoke: Transact
  with:
    add: {n1/a: -7, n2/b: 7}
- at: 1900ms
  node: n3
  invoke: Transact
  with:
    read: [n1/a, n2/b]
faults:
- {at: 500ms, for: 300ms, crash: n2}
checks: [atomic-commit, atomic-transactions]
metrics: [in-doubt, operations]
duration: 2s
