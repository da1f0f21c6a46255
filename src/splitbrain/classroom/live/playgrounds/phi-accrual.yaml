name: phi-accrual-playground
title: Every node turns each peer's silence into a suspicion level
protocol: heartbeat
parameters:
  interval: 1s
  detectors:
    # Phi must record the gap that it mistook for a crash, or loss would never widen its timeout.
    phi: {form: logistic, threshold: 8, window: 20, min_std: 100ms, acceptable_pause: 0s, suspected_gap: record, max_interval: 10s}
nodes: 4
link: {latency: 300ms..500ms, loss: 0%}
# Loss and jitter cause brief mistakes for ever. With intervals of at most 10 s in its window, phi at
# threshold 32 waits less than 55 s.
checks: [timely-detection: {bound: 60s, trust: 10s, max_mistake: 20s}]
metrics: [qos]
duration: 30m
