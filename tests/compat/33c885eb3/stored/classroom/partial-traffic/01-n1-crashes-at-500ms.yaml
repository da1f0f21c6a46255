name: partial-traffic
title: "There is one client, because traffic is written"
protocol: raft
mistake: answers-before-commit
nodes: 3
traffic: {think: 40ms}
faults:
- at: 700ms
  until: 1.3s
  partition: {isolate: leader}
- {at: 500ms, crash: n1}
checks: [replicated-log, linearizable]
duration: 2s
seeds: [1]
release: '2.0'
