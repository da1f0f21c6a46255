name: hunt-old-members
title: A Raft server learns of a membership change only from a snapshot
text: |
  n1, n2 and n3 are voters. While n3 is isolated, n4 and n5 are added and the log is compacted, so
  n3 gets the five-voter configuration from a snapshot. Then n1 and n3 are partitioned from the
  rest. A server that kept the old configuration would treat the two as a majority, while the other
  three also have a leader (dissertation, sections 4.1 and 5.1).
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  voters: [n1, n2, n3]
  check_quorum: false
  snapshot_every: 5
  pre_vote: false
  sticky_leader: false
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 3, from: 1s, until: 7s,
   client: {timeout: 500ms}}
workload:
  - {at: 1s, node: leader, invoke: TransferLeadership, with: {to: n1}}
  - {at: 1600ms, node: n1, invoke: ChangeMembership, with: {changes: [{add: n4}, {add: n5}]}}
  - {at: 3500ms, node: n1, invoke: TransferLeadership, with: {to: n2}}
faults:
  - {at: 1500ms, until: 3s, partition: {isolate: n3}}
  - {at: 4s, until: 6s, partition: [[n1, n3], [n2, n4, n5]]}
checks:
  - replicated-log
  - linearizable
duration: 8s
seeds: [1, 2, 3]
