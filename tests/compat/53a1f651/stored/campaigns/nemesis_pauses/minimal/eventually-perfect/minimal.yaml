name: nemesis-pauses-minimal
title: A minimal scenario for eventually-perfect
text: |
  Property: correct nodes stop suspecting each other within the time bound after the last
  fault. Violated: n1 is up, but n2 still suspected it at the deadline of 25s.
protocol: heartbeat
mistake: never-trusts-again
parameters: {interval: 2s}
nodes: 2
link: {latency: 20ms}
checks:
- eventually-perfect: {bound: 10s}
duration: 25.375s
faults:
- {at: 9s, until: 15s, pause: n1}
seeds: [1]
