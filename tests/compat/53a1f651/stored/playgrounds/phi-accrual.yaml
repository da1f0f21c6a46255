name: phi-accrual-playground
title: "Every node turns each peer's silence into a suspicion level"
protocol: heartbeat
parameters:
  interval: 1s
  detectors:
    phi: {form: logistic, threshold: 2, window: 20, min_std: 500ms, acceptable_pause: 0s, 
        suspected_gap: skip}
nodes: 4
link: {latency: 300ms..500ms, loss: 0%}
checks:
- eventually-perfect: {bound: 30s}
metrics: [qos]
duration: 6s
faults:
- {at: 2s, pause: n1}
- {at: 4s, crash: n2}
seeds: [1]
release: '0.7'
