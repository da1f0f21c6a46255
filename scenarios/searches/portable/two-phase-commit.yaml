name: fuzz-2pc
title: Fuzz an atomic commit protocol
link: {latency: 1ms..8ms}
workload:
  - {at: 0.1T, every: 1.3T, times: 8, node: {random: 1}, invoke: Begin, with: {tx: "a{i}"}}
  - {at: 0.1T, every: 1.7T, times: 6, node: {random: 1}, invoke: Begin, with: {tx: "b{i}"}}
nemesis: auto
time_scale: 1T
draw:
  nodes: [3, 3, 4, 5]
  link.latency: [1ms..8ms, 1ms..20ms]
  time_scale: [1T, 0.3T]
  disk: [null, {sync: 1ms..4ms}]
checks:
  - atomic-commit: {bound: 30T}
duration: 15T
