name: rumor
title: rumor
protocol: rumor
nodes: 10
faults:
- at: 500ms
  crash: {random: 2}
checks:
- delivered-to-all: {bound: 13s}
parameters: {mode: push-pull, k: null}
duration: 21s
workload:
- at: 499ms
  node: n1
  invoke: Publish
  with: {rumor: news}
- at: 499ms
  node: n2
  invoke: Publish
  with: {rumor: news}
- at: 499ms
  node: n3
  invoke: Publish
  with: {rumor: news}
