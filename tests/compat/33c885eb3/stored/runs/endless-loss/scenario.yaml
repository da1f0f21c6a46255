name: endless-loss
title: The rumor spreads once the calm lifts the loss
protocol: gossip
nodes: 3
faults:
- {at: 0s, link: all, loss: 95%}
checks: [delivered-to-all]
duration: 3s
parameters: {mode: push-pull, k: null}
workload:
- at: 0s
  node: n1
  invoke: Publish
  with: {rumor: news}
seeds: [1]
release: '2.0'
