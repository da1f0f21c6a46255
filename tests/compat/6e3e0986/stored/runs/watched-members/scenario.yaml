name: members
title: members
protocol: command
nodes: 3
parameters:
  command: "python members.py {peers| }"
  watch:
    alive: "[peer for peer, m in members.items() if m['status'] == 'up']"
  directory: "/dev/shm/services"
faults:
- at: 2s
  for: 2s
  partition: {isolate: n1}
- {at: 5s, crash: n3}
checks:
- eventually-perfect: {bound: 3s}
duration: 10s
