name: written-grace
title: The grace period is written with its derived value
protocol: heartbeat
parameters: {initial_grace: 4s}
faults:
- {at: 1s, crash: n2}
checks:
- eventually-perfect: {bound: 5.5s}
nodes: 5
duration: 9.3s
seeds: [1]
release: '2.0'
