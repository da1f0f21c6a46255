name: raft-membership-under-partition
title: Joint consensus keeps Raft safe while growing from three to five servers in a partition
text: |
  n1, n2 and n3 are voters; n4 and n5 are waiting to join. At 3 s the leader n1 is partitioned with
  n4 and n5 and immediately asked to add both. Its side is a majority of the new five, while n2 and
  n3 are a majority of the old three, so switching directly would allow two leaders (figure 10;
  dissertation, section 4.3). Joint consensus requires both majorities: n1 steps down, n2 or n3
  takes over, and the change is discarded. It succeeds when requested again after the partition.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  voters: [n1, n2, n3]
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 4, from: 1s, until: 11s,
   client: {timeout: 500ms}}
workload:
  - {at: 2s, node: leader, invoke: TransferLeadership, with: {to: n1}}
  - {at: 3001ms, node: n1, invoke: ChangeMembership, with: {changes: [{add: n4}, {add: n5}]}}
  - {at: 8s, node: leader, invoke: ChangeMembership, with: {changes: [{add: n4}, {add: n5}]}}
faults:
  - {at: 3s, for: 3s, partition: [[n1, n4, n5], [n2, n3]]}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 12s
seeds: [1]
