name: raft
title: raft
protocol: raft
nodes: 3
faults:
- {at: 40s, crash: leader, for: 1s}
parameters: {election_timeout: 1s..2s, heartbeat: 400ms}
checks:
- replicated-log
- linearizable
- eventual-leader: {bound: 17s}
traffic:
  clients: 3
  think: 300ms
  keys: 3
  client: {timeout: 100ms}
duration: 67s
