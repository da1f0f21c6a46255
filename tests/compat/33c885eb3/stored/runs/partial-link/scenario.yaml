link: {duplicate: 5%}
checks: [strong-completeness, eventual-strong-accuracy]
duration: 31s
nodes: 3
node_parameters: {}
protocol: swim
faults:
- {at: 1s, crash: n2}
fitted:
  family: detector
  refused: []
  unserved: []
name: partial-link
title: "The latency is 1 ms, because link is written"
seeds: [1]
release: '2.0'
