name: keep-alive
title: "A leader's heartbeats outlive the stall of its disk by one second"
protocol: raft
parameters: {keep_alive: 1s}
nodes: 3
link: {latency: 1ms..5ms}
traffic:
  clients: 1
  think: 300ms
  keys: 1
  mix: {put: 100%}
faults:
- {at: 1s, disk: leader, fault: slow, delay: 1h}
checks: [replicated-log, linearizable]
metrics: [elections]
duration: 4s
