name: leak-after-delay-minimal
title: "A minimal scenario for always: nothing_spreads_late"
text: |
  Property: "Only a calm goes beyond the two seconds that the scenarios last" must hold after
  every step. Violated: the predicate is false.
protocol: gossip
parameters: {period: 200ms, mode: push-pull, k: null}
nodes: 3
faults:
- {at: 0s, link: all, delay: 1h}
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
seeds: [1]
release: '2.0'
