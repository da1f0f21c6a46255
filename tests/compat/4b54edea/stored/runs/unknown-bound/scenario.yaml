name: unknown-bound
title: unknown-bound
protocol: heartbeat
nodes: 3
faults:
- {at: 5s, for: 10s, crash: n3}
clocks:
  n2: {ppm: 200000}
checks:
- eventually-perfect: {bound: unknown}
duration: 22s
