protocol: changed:SlowAndQuiet
nodes: 3
faults: [{at: 5s, for: 2s, crash: n3}]
checks: auto
