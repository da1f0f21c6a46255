name: raft-slow-disk
title: A Raft leader with a slow disk is replaced (gray failure)
text: |
  An fsync normally takes 1 ms. From 3 s to 8 s the leader's takes 500 ms longer. Its messages,
  including heartbeats, wait for its writes, so the others time out and elect a new leader. With
  check_quorum the old leader also notices the missing acknowledgements (dissertation, section 6.2).
  As a follower the slow server delays nothing, because the others form a majority.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
nodes: 5
link: {latency: 1ms..5ms}
disk: {sync: 1ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 4, from: 1s, until: 10s,
   client: {timeout: 500ms}}
faults:
  - {at: 3s, for: 5s, disk: leader, fault: slow, delay: 500ms}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 12s
seeds: [1]
