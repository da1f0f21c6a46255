name: raft-rolling-restarts
title: Raft loses no request during a rolling restart
text: |
  n1 to n5 are each down for one second, two seconds apart, so at least four are always up.
  Leadership is transferred to n3 just before its turn (dissertation, section 3.10), so that a
  restart hits the leader; a later one may hit its successor. Operations then wait for an election
  and a retry, but none fails. Every server catches up, partly from snapshots.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  snapshot_every: 40
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 4, from: 1s, until: 13s,
   client: {timeout: 500ms}}
workload:
  - {at: 5500ms, node: leader, invoke: TransferLeadership, with: {to: n3}}
faults:
  - {at: 2s, for: 1s, crash: n1}
  - {at: 4s, for: 1s, crash: n2}
  - {at: 6s, for: 1s, crash: n3}
  - {at: 8s, for: 1s, crash: n4}
  - {at: 10s, for: 1s, crash: n5}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 14s
seeds: [1]
