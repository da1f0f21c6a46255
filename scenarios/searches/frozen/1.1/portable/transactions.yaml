name: fuzz-2pc
title: Fuzz a transactional store with an atomic commit protocol
link: {latency: 1ms..8ms}
workload:
  - {at: 0.1T, every: 1.3T, times: 8, node: {random: 1}, invoke: Transact,
     with: {read: [n2/x, n3/y], write: {n2/x: "a{i}", n3/y: "a{i}"}}}
  - {at: 0.1T, every: 1.7T, times: 6, node: {random: 1}, invoke: Transact,
     with: {read: [n2/x], write: {n2/z: "b{i}", n3/y: "b{i}"}}}
  - {at: 0.2T, every: 1.9T, times: 6, node: {random: 1}, invoke: Transact,
     with: {read: [n2/x, n2/z, n3/y]}}
nemesis: auto
time_scale: 1T
draw:
  nodes: [3, 3, 4, 5]
  link.latency: [1ms..8ms, 1ms..20ms]
  time_scale: [1T, 0.3T]
  disk: [null, {sync: 1ms..4ms}]
checks:
  - atomic-commit: {bound: 30T}
  - atomic-transactions
duration: 15T
