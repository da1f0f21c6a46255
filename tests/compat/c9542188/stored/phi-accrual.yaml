protocol: phi-accrual
nodes: 3
faults: [{at: 10s, crash: n2}]
checks: auto
