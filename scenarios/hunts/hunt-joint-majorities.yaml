name: hunt-joint-majorities
title: Raft joint consensus with a majority of the new configuration only
text: |
  n1, n2 and n3 are voters; n4 and n5 are waiting to join. The leader n1 is partitioned with n4 and
  n5 and immediately asked to add both. Its side has three of the five new voters but only one of
  the three old ones, and the other two elect a new leader (section 6). n1 must not commit. Targets
  servers that require only one of the two majorities.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  voters: [n1, n2, n3]
  check_quorum: false
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 3, from: 1s, until: 5s,
   client: {timeout: 500ms}}
workload:
  - {at: 1s, node: leader, invoke: TransferLeadership, with: {to: n1}}
  - {at: 2001ms, node: n1, invoke: ChangeMembership, with: {changes: [{add: n4}, {add: n5}]}}
  - {at: 4s, node: leader, invoke: ChangeMembership, with: {changes: [{add: n4}, {add: n5}]}}
faults:
  - {at: 2s, for: 1500ms, partition: [[n1, n4, n5], [n2, n3]]}
checks:
  - replicated-log
  - linearizable
duration: 6s
seeds: [1, 2, 3]
