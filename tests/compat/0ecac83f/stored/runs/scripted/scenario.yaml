name: scripted
title: scripted
protocol: raft
nodes: 3
checks:
- replicated-log: {bound: 1.3s}
- linearizable
- eventual-leader: {bound: 2.5s}
- recovers: {tolerates: auto}
duration: 3s
traffic:
  calls:
  - at: 1s
    client: c1
    server: leader
    put: [x, 1]
  - {at: 1.2s, client: c2, server: n2, get: x}
  - {at: 1.4s, client: c3, get: x}
