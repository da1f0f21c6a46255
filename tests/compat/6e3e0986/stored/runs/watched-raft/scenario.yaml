name: raft
title: raft
protocol: command
nodes: 3
parameters:
  command: "python raft.py {port} {peers:{port}| }"
  port: "{index+5001}"
  localhost: cluster
  watch: {role: Node.state, term: Node.current_term}
  directory: "/dev/shm/services"
faults:
- at: 2s
  for: 3s
  partition: {isolate: leader}
- {at: 2100ms, for: 100ms, crash: follower}
checks:
- one-leader-per-term
- eventual-leader: {bound: 3s}
duration: 10s
