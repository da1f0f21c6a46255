name: demo-phi-accrual
title: A timeout learned from past heartbeats, against a fixed one
text: |
  Two detectors watch the same heartbeats. While delays vary, the fixed timeout suspects live nodes
  again and again, and phi accrual waits longer instead. In return, it detects the crash later.
protocol: phi-accrual
parameters:
  interval: 1s
  detectors:  # without this key, there is one phi detector with default settings
    fixed: {timeout: 1500ms}
    # A higher threshold suspects later. Phi learns nothing from a gap above max_interval.
    phi: {threshold: 8, window: 100, min_std: 300ms, max_interval: 2500ms}
nodes: 5  # named n1, n2, ...
link: {latency: 10ms..50ms}  # add loss: 10% for a lossy network
faults:
  - {at: 5s, for: 20s, link: all, jitter: 900ms}
  - {at: 30s, crash: n3}  # completeness needs a node that stays down; with for: 5s, it restarts
  - {at: 40s, for: 10s, partition: {minority: n1}}  # or name the sides: [[n1, n2], [n3, n4, n5]]
checks:
  # From 5 s after the last fault, phi suspects the crashed nodes and no others. Without
  # max_interval, a partition would teach phi to wait longer than this bound.
  - eventually-perfect: {bound: 5s, detector: phi}
duration: 60s  # must exceed the end of the last fault by more than the bound
