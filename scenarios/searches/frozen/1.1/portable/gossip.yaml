name: fuzz-gossip
title: Fuzz the dissemination of rumors
link: {latency: 1ms..5ms}
workload:
  - {at: 0.5T, node: n1, invoke: Publish, with: {rumor: first}}
  - {at: 1T, every: 2T, times: 5, node: {random: 1}, invoke: Publish, with: {rumor: "r{i}"}}
nemesis: auto
time_scale: 1T
draw:
  nodes: [3, 2, 4, 5, 7]
  link.latency: [1ms..5ms, 1ms..20ms]
  time_scale: [1T, 0.3T]
checks:
  - delivered-to-all: {bound: 30T}
duration: 15T
