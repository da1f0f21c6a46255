name: auto-pauses-minimal
title: A minimal scenario for eventually-perfect
text: |
  Property: correct nodes stop suspecting each other within the time bound after the last
  fault. Violated: n2 is up, n1 must trust it from 22.352015s on, and still did not at
  22.352015s.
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
duration: 40.75s
faults:
- {at: 9.057s, until: 12.352015s, pause: n2, optional: true}
seeds: [57]
