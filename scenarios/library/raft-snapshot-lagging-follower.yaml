name: raft-snapshot-lagging-follower
title: A lagging Raft follower catches up from a snapshot
text: |
  Every server takes a snapshot every 50 entries and keeps 10 trailing entries. n2 is down from 2 s
  to 6 s, by which time the leader has compacted the entries it needs. The leader sends its snapshot
  in chunks, then the rest of the log (section 7, figure 13). The snapshot includes client sessions,
  so n2 can deduplicate retries. With --set parameters.trailing=1000 the log alone is enough.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  snapshot_every: 50
  trailing: 10
  chunk: 2
nodes: 3
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 8, from: 1s, until: 9s,
   client: {timeout: 500ms}}
faults:
  - {at: 2s, until: 6s, crash: n2}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 10s
seeds: [1]
