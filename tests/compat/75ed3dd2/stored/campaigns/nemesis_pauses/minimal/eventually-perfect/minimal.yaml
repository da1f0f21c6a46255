name: nemesis-pauses-minimal
title: A minimal scenario for eventually-perfect
text: |
  Property: correct nodes stop suspecting each other within the time bound after the last
  fault. Violated: n1 is up, n2 must trust it from 18s on, and still did not at 18s.
protocol: heartbeat
mistake: never-trusts-again
parameters: {interval: 2s}
nodes: 2
link: {latency: 20ms}
checks:
- eventually-perfect: {bound: 10s}
duration: 18.5s
faults:
- {at: 6s, until: 8s, pause: n1}
seeds: [4]
