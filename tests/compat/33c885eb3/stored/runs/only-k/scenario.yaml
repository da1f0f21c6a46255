name: only-k
title: "Gossip pushes, because k is written"
protocol: gossip
parameters: {k: 1}
nodes: 8
workload:
- at: 100ms
  node: n1
  invoke: Publish
  with: {rumor: r1}
checks:
- finally:
    that: "properties:all_or_none_know"
duration: 10s
seeds: [2]
release: '2.0'
