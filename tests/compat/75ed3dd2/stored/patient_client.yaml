name: patient-client
title: A request is lost, and the default deadline expires before the client's timeout
protocol: raft
parameters: {election_timeout: 1s..2s, heartbeat: 500ms}
nodes: 3
link: {latency: 1ms..5ms}
traffic: {clients: 1, think: 1s, machine: kv, keys: 1, from: 3s, client: {timeout: 6s}}
faults:
  - {at: 4s, for: 1500ms, partition: [[c1], [n1, n2, n3]]}
checks: [replicated-log]
duration: 13s
