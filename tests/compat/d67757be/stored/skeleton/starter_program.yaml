name: starter-program
title: A register stays linearizable through crashes and partitions

protocol: {server: "starter_program:serve", client: "starter_program:client"}
nodes: {server: 1, client: 2}
parameters:
  fsync: true  # false is a seeded bug
  crash: power  # or kill, or any
  isolate: []  # installed packages under test, so that each node has its own globals

link: {latency: 1ms..10ms}
faults:
  - {at: 2s, for: 100ms, crash: server}
nemesis:
  start: 2500ms
  kinds: [crash, partition, "link:loss", "link:delay"]

checks: [linearizable]
duration: 5s
