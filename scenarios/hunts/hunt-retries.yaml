name: hunt-retries
title: Fuzz Raft's exactly-once semantics with lost responses and client retries
text: |
  One message in ten is dropped, clients retry after 60 ms, and the nemesis crashes, pauses and
  partitions servers. Clients write with append and compare-and-set, which expose any repeated
  execution. Targets commands applied twice, responses sent before commit, and failures reported for
  commands that took effect.
protocol: raft
parameters:
  election_timeout: [100ms, 200ms]
  heartbeat: 40ms
  snapshot_every: 20
  chunk_timeout: 0s  # many copies of a snapshot, some of which arrive late
nodes: 3
link: {latency: 2ms..20ms, loss: 10%}
traffic:
  {clients: 4, loop: closed, think: 20ms, machine: kv, keys: 2,
   mix: {append: 50%, get: 30%, cas: 20%}, from: 500ms, until: 6s,
   client: {timeout: 60ms}}
nemesis:
  mode: liveness
  kinds: [crash, pause, "partition:isolate", "partition:minority"]
  intensity: 50%
  budget: 8
  start: 1s
  stop: 5s
  heal_at: 6s
  sole_roles: [leader]
checks:
  - replicated-log
  - linearizable
duration: 8s
seeds: [1, 2, 3]
