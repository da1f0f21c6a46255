name: supposition
title: supposition
protocol: "changed:WaitsForAll"
nodes: 3
duration: 2s
faults:
- at: 500ms
  crash: {role: follower, random: 1}
  optional: true
  supposed: true
checks:
- recovers: {tolerates: auto, bound: 2s}
traffic:
  clients: 3
  think: 100ms
  keys: 3
  client: {timeout: 100ms}
