name: demo-heartbeat
title: Suspect a node after 3 s of silence
text: |
  Every node sends a heartbeat to all others once a second. A partition looks exactly like a crash
  from the other side. Only the suspicions that the partition caused are withdrawn later.
protocol: heartbeat
parameters:
  interval: 1s
  detectors: {fixed: {timeout: 3s}}  # a shorter timeout detects sooner, and errs more often
nodes: 5  # named n1, n2, ...
link: {latency: 10ms..50ms}  # for a lossy network, add loss: 10% and write checks: auto
faults:
  - {at: 10s, for: 10s, partition: {minority: n1}}  # or name the sides: [[n1, n2], [n3, n4, n5]]
  - {at: 30s, crash: n3}  # completeness needs a node that stays down; with for: 5s, it restarts
checks:
  # From 5 s after the last fault, the crashed nodes are suspected and no others are.
  - eventually-perfect: {bound: unknown}
duration: 40s
