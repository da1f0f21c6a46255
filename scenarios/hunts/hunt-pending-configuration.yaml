name: hunt-pending-configuration
title: An isolated Raft leader takes a snapshot during a membership change
text: |
  The leader n1 is cut off, appends a configuration without n4, and takes a snapshot. The next leader
  overwrites that entry, and n1 restarts from its snapshot. Targets snapshots that store an
  uncommitted configuration instead of the one at their last index.
protocol: raft
nodes: 4
link: {latency: 2ms..4ms}
traffic:
  {clients: 2, loop: closed, think: 50ms, machine: kv, keys: 2, from: 200ms, until: 2500ms,
   client: {timeout: 500ms}}
workload:
  - {at: 510ms, node: n1, invoke: ChangeMembership, with: {changes: [{remove: n4}]}}
  - {at: 520ms, node: n1, invoke: TakeSnapshot}
  - {at: 2200ms, node: leader, invoke: ChangeMembership, with: {changes: [{remove: n4}]}}
  - {at: 2201ms, node: leader, invoke: TakeSnapshot}
faults:
  - {at: 100ms, fire: n1, type: ElectionTimeout}
  - {at: 500ms, until: 1400ms, partition: {isolate: n1}}
  - {at: 1800ms, for: 50ms, crash: n1}
checks:
  - replicated-log
  - linearizable
duration: 3s
seeds: [1, 2, 3]
