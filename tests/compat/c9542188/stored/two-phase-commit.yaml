protocol: two-phase-commit
nodes: 8
faults: [{at: 2s, crash: n2, for: 2s}]
checks: auto
