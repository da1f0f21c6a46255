name: hunt-early-change
title: Two Raft leaders attempt membership changes before committing in their terms
text: |
  n1 to n4 are voters. The leader n1 is partitioned with n5 and adds it, unknown to the others. The
  next leader, n2, is asked to remove n1 before it has committed an entry in its term (no-op entries
  are off). If it agreed, n2 and n3 would be a majority of three, and n1, n4 and n5 a disjoint
  majority of five. A correct leader first commits an entry in its own term (Ongaro on raft-dev,
  July 2015). Both changes succeed after the network heals.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  voters: [n1, n2, n3, n4]
  noop: false
  pre_vote: false
  sticky_leader: false
  check_quorum: false
  catch_up_rounds: 0
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  clients: 2
  machine: kv
  calls:
    - {at: 1500ms, client: c1, put: [k1, before]}
    - {at: 4s, client: c2, put: [k1, after]}
    - {at: 7s, client: c1, put: [k1, healed]}
    - {at: 7250ms, client: c1, get: k1}
workload:
  - {at: 1s, node: leader, invoke: TransferLeadership, with: {to: n1}}
  - {at: 2001ms, node: n1, invoke: ChangeMembership, with: {changes: [{add: n5}]}}
  - {at: 3s, node: n3, invoke: TransferLeadership, with: {to: n2}}
  - {at: 3s, node: n4, invoke: TransferLeadership, with: {to: n2}}
  - {at: 3700ms, node: n2, invoke: ChangeMembership, with: {changes: [{remove: n1}]}}
  - {at: 7500ms, node: leader, invoke: ChangeMembership, with: {changes: [{add: n5}]}}
  - {at: 8s, node: leader, invoke: ChangeMembership, with: {changes: [{remove: n1}]}}
faults:
  - {at: 2s, until: 5s, partition: [[n1, n5], [n2, n3, n4]]}
  - {at: 3600ms, until: 5s, partition: {isolate: n4}}
  - {at: 5s, until: 6500ms, partition: [[n1, n4, n5], [n2, n3]]}
checks:
  - replicated-log
  - linearizable
duration: 9s
seeds: [1, 2, 3]
