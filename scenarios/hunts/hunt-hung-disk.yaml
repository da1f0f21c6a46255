name: hunt-hung-disk
title: All Raft servers lose power while two of their disks hang
text: |
  The disks of two random servers hang, and then all three lose power, and with it their pending
  writes. This happens twice. Every committed entry must survive, although the two servers can elect
  a leader without the third. Targets messages that leave before the writes on which they depend.
protocol: raft
parameters:
  election_timeout: [100ms, 200ms]
  heartbeat: 40ms
  keep_alive: 1h
nodes: 3
link: {latency: 1ms..10ms}
traffic:
  {clients: 3, loop: closed, think: 30ms, machine: kv, keys: 2,
   mix: {append: 60%, get: 40%}, from: 500ms, until: 3s, client: {timeout: 100ms}}
faults:
  - {at: 700ms, for: 600ms, disk: {random: 2}, fault: slow, delay: 1h}
  - {at: 1200ms, for: 100ms, crash: all}
  - {at: 1900ms, for: 600ms, disk: {random: 2}, fault: slow, delay: 1h}
  - {at: 2400ms, for: 100ms, crash: all}
checks:
  - replicated-log
  - linearizable
duration: 3500ms
seeds: [1, 2, 3]
