protocol: dormant:Raft
nodes: 3
nemesis: auto
checks: auto
