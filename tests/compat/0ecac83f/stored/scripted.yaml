protocol: raft
nodes: 3
workload:
  - {at: 1s, node: leader, invoke: Put, with: {key: x, value: 1}}
  - {at: 1.2s, node: n2, invoke: Get, with: {key: x}}
  - {at: 1.4s, invoke: Get, with: {key: x}}
checks: auto
duration: 3s
