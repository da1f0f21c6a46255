name: sized
title: "The latency is 1 ms, because nodes and duration are written"
protocol: swim
nodes: 3
faults:
- {at: 1s, crash: n2}
checks: [strong-completeness, eventual-strong-accuracy]
duration: 12s
fitted:
  family: detector
  refused: []
  unserved: []
seeds: [1]
release: '2.0'
