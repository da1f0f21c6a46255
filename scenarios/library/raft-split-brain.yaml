name: raft-split-brain
title: The Raft leader is partitioned with a minority while clients keep writing
text: |
  Five Raft servers serve five clients. At 5 s the leader and a minority are partitioned from the
  rest for ten seconds. Two servers may briefly act as leader, but only one can commit. With
  check_quorum the old leader steps down within an election timeout, and its clients move to the new
  one. Its uncommitted entries are overwritten when the partition heals.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  pre_vote: true
  check_quorum: true
  reads: index
nodes: 5
link: {latency: 1ms..5ms, loss: 0.5%}
traffic:
  {clients: 5, loop: closed, think: 20ms, machine: kv, keys: 5, from: 1s, until: 25s,
   client: {timeout: 500ms}}
faults:
  - {at: 5s, for: 10s, partition: {minority: leader}}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 30s
seeds: [1]
