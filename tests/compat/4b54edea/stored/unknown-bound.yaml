# No bound is known under such drift, so the checks have `bound: unknown`.
protocol: heartbeat
nodes: 3
faults: [{at: 5s, for: 10s, crash: n3}]
clocks: {n2: {ppm: 200000}}
checks: auto
