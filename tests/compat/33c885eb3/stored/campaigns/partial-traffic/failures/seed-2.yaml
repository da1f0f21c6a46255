name: partial-traffic
title: "There is one client, because traffic is written"
protocol: raft
mistake: answers-before-commit
nodes: 3
traffic: {think: 40ms}
faults:
- at: 700ms
  for: 600ms
  partition: {isolate: leader}
checks: [replicated-log, linearizable]
duration: 2s
seeds: [2]
release: '2.0'
