name: raft-chaos-safety
title: Raft stays safe under random faults while its membership changes
text: |
  Each seed draws only a few faults. Over many seeds, the nemesis injects crashes (including
  mid-step), pauses, slow nodes, partitions of all shapes, clock skew, full or slow disks, torn
  writes, and dropped, delayed, reordered, duplicated and held messages. Some faults never end, and
  any number of servers may be down. Meanwhile the cluster performs single-server and joint
  membership changes, leadership transfers, snapshots and follower reads. It may be unavailable but
  must never return a wrong result. Raft assumes stable storage (dissertation, section 3.8), so
  disk:lose-unsynced, disk:wipe and disk:corrupt are excluded. It is not Byzantine fault tolerant,
  so link:corrupt-deliver is excluded too; detected corruption drops the message.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  pre_vote: true
  check_quorum: true
  sticky_leader: true
  reads: index
  follower_reads: true
  forward: true
  snapshot_every: 20
  trailing: 5
  chunk: 4
  window: 16
  max_batch: 4
  batch: 2ms
  session_sweep: 64
  catch_up_rounds: 5
nodes: 5
link: {latency: 1ms..8ms}
traffic:
  {clients: 4, loop: closed, think: 20ms..60ms, machine: kv, keys: 4, from: 500ms, until: 9s,
   client: {timeout: 500ms}}
workload:
  - {at: 1s, every: 2s, times: 4, node: leader, invoke: ChangeMembership,
     with: {changes: [{remove: n5}]}}
  - {at: 1700ms, every: 2s, times: 4, node: leader, invoke: ChangeMembership,
     with: {changes: [{add: n5}]}}
  - {at: 2300ms, every: 3s, times: 2, node: leader, invoke: ChangeMembership,
     with: {changes: [{remove: n4}, {learner: n3}]}}
  - {at: 3500ms, every: 3s, times: 2, node: leader, invoke: ChangeMembership,
     with: {changes: [{add: n3}, {add: n4}, {add: n5}]}}
  - {at: 1300ms, every: 2500ms, times: 3, node: leader, invoke: TransferLeadership, with: {to: n1}}
  - {at: 2200ms, every: 2500ms, times: 3, node: leader, invoke: TransferLeadership, with: {to: n2}}
  - {at: 900ms, every: 1100ms, times: 7, node: {random: 1}, invoke: TakeSnapshot}
nemesis:
  mode: safety
  kinds:
    - crash
    - crash:escape
    - recover
    - crash_loop
    - pause
    - resume
    - slow
    - clock_offset
    - clock_drift
    - clock_step
    - partition
    - link:loss
    - link:delay
    - link:duplicate
    - link:reorder
    - link:corrupt
    - hold
    - release
    - disk:slow
    - disk:torn
    - disk:full
  intensity: 60%
  budget: 12
  start: 800ms
  stop: 9s
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 10s
seeds: [1]
