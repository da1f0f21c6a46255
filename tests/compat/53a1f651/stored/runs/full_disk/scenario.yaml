name: full-disk
title: "A full disk crashes two servers, which stay down after it has room again"
protocol: raft
nodes: 3
link: {latency: 1ms..5ms}
traffic:
  clients: 1
  think: 200ms
  keys: 1
  mix: {put: 100%}
  client: {deadline: 1s}
faults:
- at: 1s
  for: 1s
  disk: [n1, n2]
  fault: full
checks:
- replicated-log
- recovers: {bound: 4s}
duration: 3s
