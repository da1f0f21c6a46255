# The fault is late, so the clients think for longer than 100 ms.
protocol: raft
nodes: 3
faults: [{at: 40s, crash: leader, for: 1s}]
parameters: {election_timeout: 1s..2s, heartbeat: 400ms}
checks: auto
