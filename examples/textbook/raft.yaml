name: textbook-raft
title: Raft survives a partitioned leader and a power failure
text: |
  n1 is cut off first, so another server leads. That leader is cut off in turn,
  just as n1 returns with a stale log that must not win it the election. Later
  responses are lost, so clients retry, and then all servers restart from disk.
protocol: raft:Server
nodes: 3
link: 2ms..10ms
traffic:
  clients: 2
  machine: counter
  think: 150ms
  from: 400ms
  until: 6500ms
  client: {timeout: 200ms, deadline: 2s, backoff: {cap: 100ms, base: 20ms}}
  keys: 10
faults:
  - {at: 50ms, until: 1500ms, partition: [[n1]]}
  - {at: 1500ms, for: 1s, partition: {isolate: leader}}
  - {at: 3s, for: 400ms, partition: {from: [n1, n2, n3], to: [c1, c2]}}
  - {at: 4s, for: 300ms, crash: all}
checks:
  - replicated-log
  - linearizable
  - progress: {bound: 2s}
  - eventual-leader: {bound: 2s}
metrics: [elections, operations]
duration: 9s
