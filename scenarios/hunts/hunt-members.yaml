name: hunt-members
title: Fuzz Raft membership changes under leader crashes and partitions
text: |
  Servers are continually added and removed with overlapping requests and no catch-up phase. The
  nemesis crashes and partitions servers, including leaders, and a snapshot is taken every ten
  entries. Targets overlapping or premature changes, and servers that use a truncated or outdated
  configuration.
protocol: raft
parameters:
  election_timeout: [100ms, 200ms]
  heartbeat: 40ms
  pre_vote: false
  check_quorum: false
  sticky_leader: false
  catch_up_rounds: 0
  snapshot_every: 10
  chunk_timeout: 0s  # many copies of a snapshot, some of which arrive late
nodes: 5
link: {latency: 2ms..20ms, loss: 2%}
traffic:
  {clients: 3, loop: closed, think: 30ms, machine: kv, keys: 2, mix: {append: 60%, get: 40%},
   from: 500ms, until: 8s, client: {timeout: 200ms}}
workload:
  - {at: 600ms, every: 500ms, times: 15, node: leader, invoke: ChangeMembership,
     with: {changes: [{remove: n5}]}}
  - {at: 610ms, every: 700ms, times: 10, node: leader, invoke: ChangeMembership,
     with: {changes: [{remove: n4}]}}
  - {at: 700ms, every: 450ms, times: 16, node: leader, invoke: ChangeMembership,
     with: {changes: [{add: n4}]}}
  - {at: 710ms, every: 600ms, times: 12, node: leader, invoke: ChangeMembership,
     with: {changes: [{add: n5}]}}
  - {at: 900ms, every: 800ms, times: 9, node: leader, invoke: ChangeMembership,
     with: {changes: [{remove: n3}]}}
  - {at: 1100ms, every: 750ms, times: 9, node: leader, invoke: ChangeMembership,
     with: {changes: [{add: n3}]}}
nemesis:
  mode: liveness
  kinds: [crash, "partition:isolate", "partition:minority", "partition:halves"]
  intensity: 70%
  budget: 10
  start: 700ms
  stop: 7s
  heal_at: 8s
  sole_roles: [leader]
checks:
  - replicated-log
  - linearizable
duration: 9s
seeds: [1, 2, 3]
