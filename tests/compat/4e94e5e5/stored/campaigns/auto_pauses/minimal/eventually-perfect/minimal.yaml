name: auto-pauses-minimal
title: A minimal scenario for eventually-perfect
text: |
  Property: correct nodes stop suspecting each other within the time bound after the last
  fault. Violated: n2 is up, but n1 still suspected it at the deadline of 37s.
protocol: heartbeat
mistake: never-trusts-again
parameters:
  interval: 1s
  detectors:
    fixed: {timeout: 3s}
nodes: 2
link: {latency: 20ms}
checks:
- eventually-perfect: {bound: 10s}
duration: 41s
faults:
- at: 24s
  until: 27s
  partition: {isolate: n1}
  optional: true
seeds: [120]
