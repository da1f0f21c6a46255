name: heartbeat
title: heartbeat
protocol: heartbeat
nodes: 3
faults:
- {at: 5s, crash: n2, for: 20s}
checks:
- eventually-perfect: {bound: 4.4s}
duration: 32s
