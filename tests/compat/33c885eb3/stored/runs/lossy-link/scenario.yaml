name: lossy-link
title: "The rumor spreads once the calm lifts the link's loss"
protocol: gossip
nodes: 3
link: {loss: 95%}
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
