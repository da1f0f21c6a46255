name: starter-program
title: A register stays linearizable through crashes and partitions

protocol: {server: "starter_program:serve", client: "starter_program:client"}
nodes: {server: 1, client: 2}
parameters:
  fsync: true  # false is a seeded bug
  crash: power  # or kill, or any
  isolate: []  # installed packages under test, so that each node has its own globals

link: {latency: 1ms..10ms}
nemesis: auto  # crashes, pauses, and network and disk faults at the program's own time scale
assumptions: {max_clock_skew: 500ms, clock_steps: true, max_drift: 200}  # adds clock faults

checks: [linearizable]
duration: 5s
