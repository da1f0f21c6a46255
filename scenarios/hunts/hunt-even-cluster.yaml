name: hunt-even-cluster
title: Four Raft servers are partitioned into equal halves
text: |
  Two of four servers are not a majority. While the cluster is split into random halves, no new
  leader may be elected, and an existing leader cannot commit (it stays, as check_quorum is off).
  Leaders crash between the partitions. Targets quorums that do not intersect.
protocol: raft
parameters:
  election_timeout: [100ms, 200ms]
  heartbeat: 40ms
  check_quorum: false
nodes: 4
link: {latency: 1ms..10ms}
traffic:
  {clients: 4, loop: closed, think: 20ms, machine: kv, keys: 2, mix: {append: 50%, get: 50%},
   from: 1s, until: 6s, client: {timeout: 200ms}}
faults:
  - {at: 1us, until: 900ms, partition: halves}
  - {at: 2s, for: 700ms, crash: leader}
  - {at: 3s, for: 700ms, partition: halves}
  - {at: 4s, for: 700ms, crash: leader}
  - {at: 5s, for: 700ms, partition: halves}
checks:
  - replicated-log
  - linearizable
  - one-leader-per-term
duration: 7s
seeds: [1, 2, 3]
