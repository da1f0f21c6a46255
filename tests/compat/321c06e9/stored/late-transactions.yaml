protocol: changed:AbortsAfterRestart
nodes: 3
faults: [{at: 1s, crash: n1, for: 500ms}]
checks: auto
