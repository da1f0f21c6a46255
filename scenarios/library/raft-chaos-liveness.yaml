name: raft-chaos-liveness
title: Raft makes progress again after random faults heal
text: |
  Like raft-chaos-safety, but at most a minority of servers is down at once, and all faults heal by
  8 s. After the last fault, every client operation must succeed within five seconds. Reads use
  leases, and clocks are skewed and drift within clock_drift_ppm. Besides the faults that Raft does
  not claim to tolerate (see raft-chaos-safety), those with lasting effects are excluded: clock
  jumps, lost disk writes, and permanent crashes and pauses. A membership change in progress when
  the faults end is either completed or abandoned.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  pre_vote: true
  check_quorum: true
  sticky_leader: true
  reads: lease
  clock_drift_ppm: 2000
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
clocks:
  n1: {offset: 5ms, ppm: 800}
  n2: {offset: -40ms, ppm: -900}
  n4: {ppm: 300}
  n5: {offset: 700ms, ppm: -100}
traffic:
  {clients: 4, loop: closed, think: 20ms..60ms, machine: kv, keys: 4, from: 500ms, until: 10s,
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
  mode: liveness
  kinds:
    - crash
    - crash:escape
    - crash_loop
    - pause
    - slow
    - partition
    - link:loss
    - link:delay
    - link:duplicate
    - link:reorder
    - link:corrupt
    - hold
    - disk:slow
  intensity: 60%
  budget: 10
  start: 800ms
  stop: 7s
  heal_at: 8s
checks:
  - replicated-log
  - linearizable
  - progress
metrics: [elections, operations]
duration: 16s
seeds: [1]
