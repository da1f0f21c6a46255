name: early-recover
title: "The servers restart before their crash would end, and miss the bound in the run's extension"
protocol: raft
parameters: {election_timeout: 3s..4s, heartbeat: 500ms}
nodes: 3
link: {latency: 1ms..5ms}
traffic:
  clients: 1
  think: 300ms
  keys: 1
  mix: {put: 100%}
  from: 4s
faults:
- {at: 5s, until: 6900ms, crash: all}
- {at: 6s, recover: all}
checks:
- replicated-log
- recovers: {bound: 1500ms}
duration: 7s
