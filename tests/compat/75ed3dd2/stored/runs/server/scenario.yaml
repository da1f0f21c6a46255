name: server
title: A traced server that does not sync loses a write in a power loss
protocol:
  server: command
  client: "store_client:client"
nodes: {server: 1, client: 1}
parameters:
  server:
    command: "/usr/bin/python3 store.py"
    runtime: ptrace
    files:
      node-id: "{number}"
    setup: cp node-id copy
    ready: listening
    roles: {leader: became leader}
    crash: power
  directory: "/dev/shm/services"
link: {latency: 1ms..10ms}
faults:
- {at: 500ms, for: 100ms, crash: leader}
checks: [linearizable]
duration: 2s
