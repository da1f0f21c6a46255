name: raft-leader-churn
title: Raft under repeated leader crashes
text: |
  Every two seconds the leader crashes for one second, six times in all. Each time, a new leader is
  elected within a few hundred milliseconds and clients find it. Committed entries survive. A
  request whose response was lost is retried at the new leader, which deduplicates it by session and
  sequence number (dissertation, section 6.3).
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: counter, from: 1s, until: 15s, keys: 10,
   client: {timeout: 500ms}}
faults:
  - {at: 2s, for: 1s, crash: leader}
  - {at: 4s, for: 1s, crash: leader}
  - {at: 6s, for: 1s, crash: leader}
  - {at: 8s, for: 1s, crash: leader}
  - {at: 10s, for: 1s, crash: leader}
  - {at: 12s, for: 1s, crash: leader}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 16s
seeds: [1]
