# A user's scenario for splitbrain 0.8. Do not edit: it uses that release's names on purpose.
name: failover
title: Raft survives a partition, a slow disk and a crash
protocol: raft
parameters: {election_timeout: 300ms..600ms, heartbeat: 100ms, pre_vote: true, keep_alive: 1s}
draw: {parameters.heartbeat: [80ms, 100ms]}
nodes: 5
link: {latency: 1ms..3ms, duplicate: 1%}
disk: {sync: 1ms..2ms}
traffic: {clients: 2, loop: closed, think: 200ms, machine: kv, keys: 2, from: 1s, until: 6s, client: {timeout: 500ms}}
faults:
  - {at: 2s, for: 1s, partition: {minority: leader}}
  - {at: 2s, for: 2s, disk: n5, fault: slow, delay: 20ms}
  - {at: 3200ms, every: 300ms, repeat: 2, for: 50ms, pause: n4, interleave: true}
  - {at: 4s, for: 500ms, crash: {role: follower, random: 1}}
  - {at: 4500ms, for: 1 second, partition: n1 | n2..n5}
checks:
  - replicated-log
  - linearizable: {model: kv}
  - "program:responsive": {bound: 5s}
  - always: {that: program:disks_lag}
metrics: [operations, elections, "program:throughput"]
duration: 7s
