name: raft-one-way-leader-cut
title: An asymmetric partition lets a Raft leader send but not receive
text: |
  From 3 s to 8 s, all messages from other servers to the leader n1 are dropped, while its own
  arrive. Its heartbeats prevent an election, but without acknowledgements it cannot commit. With
  check_quorum it steps down within an election timeout, and the others elect a new leader
  (dissertation, section 6.2). With --set parameters.check_quorum=false it stays leader, and no
  write completes until the partition heals.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 4, from: 1s, until: 11s,
   client: {timeout: 500ms}}
workload:
  - {at: 2s, node: leader, invoke: TransferLeadership, with: {to: n1}}
faults:
  - {at: 3s, for: 5s, partition: {from: [n2, n3, n4, n5], to: n1}}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 12s
seeds: [1]
