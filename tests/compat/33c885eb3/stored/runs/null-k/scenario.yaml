name: null-k
title: Gossip pushes for ever
protocol: gossip
parameters: {k: null}
nodes: 4
checks: [delivered-to-all]
duration: 26s
workload:
- at: 0s
  node: n1
  invoke: Publish
  with: {rumor: news}
seeds: [1]
release: '2.0'
