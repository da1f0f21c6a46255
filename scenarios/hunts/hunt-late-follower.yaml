name: hunt-late-follower
title: A lagging Raft follower repeatedly catches up from snapshots
text: |
  Messages to n3 are delayed by 80 to 160 ms and a snapshot is taken every three entries, so n3
  receives many snapshots. Clients retry after 30 ms, which often puts a request in the log twice,
  and n3 may install a snapshot that ends between the two copies. It can deduplicate the second only
  if snapshots include client sessions. All state machines must be equal at the end.
protocol: raft
parameters:
  election_timeout: [400ms, 600ms]
  heartbeat: 60ms
  snapshot_every: 3
  chunk_timeout: 0s  # many copies of a snapshot, some of which arrive late
nodes: 3
link: {latency: 5ms..25ms}
traffic:
  {clients: 4, loop: closed, think: 10ms, machine: kv, keys: 2, mix: {append: 70%, get: 30%},
   from: 1500ms, until: 5s, client: {timeout: 30ms}}
faults:
  - {at: 1s, until: 5s, link: {from: [n1, n2], to: n3}, delay: 80ms, jitter: 80ms, both: false}
checks:
  - replicated-log
  - linearizable
  - converged: {field: machine}
duration: 7s
seeds: [1, 2, 3]
