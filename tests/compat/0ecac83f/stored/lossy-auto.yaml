protocol: heartbeat
nodes: 3
link: {loss: 1%}
faults: [{at: 5s, crash: n3}]
checks: auto
