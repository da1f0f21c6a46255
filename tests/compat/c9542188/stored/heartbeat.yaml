protocol: heartbeat
nodes: 3
faults: [{at: 5s, crash: n2, for: 20s}]
checks: auto
