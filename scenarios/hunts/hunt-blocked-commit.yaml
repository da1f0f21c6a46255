name: hunt-blocked-commit
title: A Raft leader crashes with replicated but uncommitted entries
text: |
  The followers' acknowledgements are dropped just before the leader crashes, so the next leader
  inherits uncommitted entries from an earlier term. It may not commit them by counting replicas
  (section 5.4.2); they commit with the first entry of its own term. Targets leaders that wait
  forever: once the faults end, all operations must succeed.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
nodes: 3
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 20ms, machine: kv, keys: 3, from: 500ms, until: 9s,
   client: {timeout: 500ms}}
workload:
  - {at: 1s, node: leader, invoke: TransferLeadership, with: {to: n1}}
faults:
  - {at: 1900ms, for: 110ms, link: {from: [n2, n3], to: n1}, loss: 100%, both: false}
  - {at: 2s, for: 1s, crash: n1}
  - {at: 3500ms, for: 200ms, crash: leader}
checks:
  - replicated-log
  - linearizable
  - progress
duration: 10s
seeds: [1, 2, 3]
