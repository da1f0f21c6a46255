name: gossip-playground
title: "Every two seconds, each node gossips with random partners"
protocol: rumor
parameters: {mode: push, k: null, fanout: 2, period: 2s, phase: random}
nodes: 10
link: {latency: 400ms..500ms}
workload:
- at: 1s
  node: n1
  invoke: Publish
  with: {rumor: news}
checks:
- delivered-to-all: {bound: 60s}
duration: 2s
faults: []
seeds: [1]
release: '2.0'
