name: raft-bridge-partition
title: Raft in a partial partition with one bridge server
text: |
  n1 is made leader. From 3 s to 11 s, n1 and n2 cannot reach n4 and n5; only n3 reaches everyone.
  n1, n2 and n3 form a majority, but n4 and n5 get no heartbeats. With pre_vote, check_quorum and
  sticky_leader their election attempts are harmless, because n3 rejects them while it has a leader.
  Without these options, each attempt raises the term and deposes the leader by way of n3, until n3
  itself wins.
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
  - {at: 3s, for: 8s, link: {between: [[n1, n2], [n4, n5]]}, loss: 100%}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 14s
seeds: [1]
