protocol: dormant:Gossip
nodes: 3
parameters: {period: 500ms}
faults: [{at: 1s, for: 1s, crash: n2}]
checks: auto
