name: raft-disk-wiped
title: A Raft server loses its disk and restarts empty
text: |
  n2 crashes and its disk is wiped. It restarts in term 0 with an empty log and no record of its
  votes, and the leader restores it from a snapshot and the remaining log. This works here because
  the other four hold every committed entry, but Raft assumes stable storage and guarantees nothing
  after such a loss (dissertation, section 3.8). Committed entries are lost if the servers that lack
  them elect a leader. A server that lost its disk should rejoin under a new identity,
  through a membership change.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  snapshot_every: 50
  trailing: 10
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 4, from: 1s, until: 9s,
   client: {timeout: 500ms}}
faults:
  - {at: 4s, for: 2s, crash: n2}
  - {at: 5s, disk: n2, fault: wipe}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 10s
seeds: [1]
