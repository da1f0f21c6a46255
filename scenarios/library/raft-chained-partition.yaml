name: raft-chained-partition
title: Raft in a partial partition where no server reaches all others
text: |
  n1 is made leader. From 3 s to 11 s, n1, n2 and n3 reach each other, n4 reaches only n2, and n5
  only n3. Majorities exist, but no server is connected to all, as in "Raft does not guarantee
  liveness in the face of network faults" (decentralizedthoughts.github.io, 2020-12-12). With
  pre_vote, check_quorum and sticky_leader the leader is stable. Without them, n4 and n5 keep
  starting elections and depose leaders with their higher terms.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  pre_vote: true
  check_quorum: true
  sticky_leader: true
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 4, from: 1s, until: 13s,
   client: {timeout: 500ms}}
workload:
  - {at: 2s, node: leader, invoke: TransferLeadership, with: {to: n1}}
faults:
  - {at: 3s, for: 8s, link: {between: [n4, [n1, n3, n5]]}, loss: 100%}
  - {at: 3s, for: 8s, link: {between: [n5, [n1, n2]]}, loss: 100%}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 14s
seeds: [1]
