name: loss-until
title: "The link's loss ends, but its bursts and the loss of one edge go on"
protocol: heartbeat
parameters:
  interval: 200ms
  detectors:
    fixed: {timeout: 2s}
nodes: 3
link:
  latency: 1ms..5ms
  burst: {loss: 10%, length: 2}
topology:
  edges:
  - [n1, n2]
  - [n1, n3]
  - - n2
    - n3
    - {latency: 2ms, loss: 30%}
loss_until: 1s
checks:
- eventually-perfect: {bound: 2s}
duration: 5s
faults:
- {at: 0s, until: 1s, link: all, loss: 20%, optional: true}
