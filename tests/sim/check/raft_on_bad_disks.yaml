name: raft-on-bad-disks
title: Raft restarts often, on disks that are slow, hung, torn or full
text: |
  None of these faults loses a synced write, so a correct Raft passes. The tests add those that do.
protocol: raft
nodes: 3
link: {latency: 1ms..15ms, loss: 2%, reorder: {probability: 5%, extra: 20ms..200ms}}
disk: {sync: 1ms..8ms}
traffic: {clients: 2, think: 30ms, keys: 2, from: 300ms, until: 3500ms, client: {timeout: 200ms}}
faults:
  - {at: 0s, until: 4s, disk: all, fault: torn, optional: true}
  - {at: 1200ms, for: 500ms, disk: {random: 2}, fault: slow, delay: 1h, optional: true}
  - {at: 1600ms, for: 20ms, crash: {random: 2}, optional: true}
nemesis:
  mode: safety
  kinds:
    - {kind: crash, for: 1ms..200ms}
    - {kind: "crash:escape", for: 1ms..200ms}
    - {kind: pause, for: 10ms..400ms}
    - {kind: "partition:isolate", for: 100ms..600ms}
    - {kind: "disk:slow", for: 100ms..600ms}
    - {kind: "disk:full", for: 10ms..200ms}
  intensity: 90%
  budget: 14
  start: 600ms
  stop: 3500ms
  max_down: 3
checks: [replicated-log]
duration: 4s
