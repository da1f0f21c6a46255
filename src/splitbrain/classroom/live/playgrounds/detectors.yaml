name: detectors-playground
title: A fixed timeout and phi accrual watch the same heartbeats
protocol: heartbeat
parameters:
  interval: 1s
  detectors:
    fixed: {timeout: 2.5s}
    # Phi must record the gap that it mistook for a crash, or loss would never widen its timeout.
    phi: {threshold: 8, window: 20, min_std: 100ms, suspected_gap: record, max_interval: 10s}
nodes: 2
# Only n1 monitors, so the chart, the score and the narration count the same suspicions.
topology: {edges: [[n2, n1]], directed: true}
link: {latency: 300ms..500ms}
# Brief mistakes are what the picture is about, so the check allows them. With intervals of at most 10 s
# in its window, phi at threshold 16 waits less than 50 s.
checks: [timely-detection: {bound: 60s, trust: 10s, max_mistake: 10s}]
metrics: [qos]
duration: 1h
