name: leak-after-loss-minimal
title: "A minimal scenario for always: nothing_spreads_late"
text: |
  Property: "Only a calm goes beyond the two seconds that the scenarios last" must hold after
  every step. Violated: the predicate is false.
protocol: gossip
nodes: 3
link: {loss: 99%}
workload:
- at: 100ms
  node: n1
  invoke: Publish
  with: {rumor: r1}
checks:
- delivered-to-all
- always:
    that: "properties:nothing_spreads_late"
duration: 2s
parameters: {mode: push-pull, k: null}
seeds: [1]
release: '2.0'
