name: demo-phi-accrual
title: A learned timeout against two fixed ones
text: |
  On a calm network, phi accrual detects a crash sooner than either fixed timeout. As jitter grows,
  the short timeout keeps suspecting live nodes, while phi learns to wait. In return, phi is the
  slowest of the three while the heavy jitter lasts. The partition misleads them all.
protocol: phi-accrual
parameters:
  interval: 1s
  detectors:  # without this key, there is one phi detector with default settings
    fixed: {timeout: 1500ms}
    long: {use: fixed, timeout: 3s}
    # A higher threshold suspects later. Phi learns nothing from a gap above max_interval.
    phi: {threshold: 8, window: 15, min_std: 65ms, max_interval: 2500ms}
nodes: 5  # named n1, n2, ...
link: {latency: 10ms..50ms}  # for a lossy network, add loss: 10% and write checks: auto
faults:
  - {at: 20s, crash: n3}  # completeness needs a node that stays down; with for: 5s, it restarts
  - {at: 25s, for: 10s, link: all, jitter: 300ms}  # a sudden jump would surprise phi too
  - {at: 35s, for: 10s, link: all, jitter: 600ms}
  - {at: 45s, for: 20s, link: all, jitter: 1200ms}
  - {at: 67s, for: 7s, partition: {minority: n1}}  # or name the sides: [[n1, n2], [n3, n4, n5]]
checks:
  # After the last fault, phi suspects the crashed nodes and no others. Without max_interval, a
  # partition would teach phi to wait much longer.
  - eventually-perfect: {bound: unknown, detector: phi}
duration: 80s
