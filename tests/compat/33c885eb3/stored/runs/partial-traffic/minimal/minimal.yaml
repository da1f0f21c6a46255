name: partial-traffic-minimal
title: A minimal scenario for linearizable
text: |
  Property: every operation appears to take effect atomically between its invocation and
  response. Violated: c1's get(k2) returned None; expected ,c1.6.
protocol: raft
mistake: answers-before-commit
nodes: 3
traffic: {think: 40ms}
faults:
- at: 700ms
  until: 1.3s
  partition: {isolate: leader}
checks: [linearizable]
duration: 933.294ms
seeds: [2]
release: '2.0'
