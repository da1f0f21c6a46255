name: open-loop
title: "An open loop of one client, under the guarantees of Raft"
protocol: raft
nodes: 3
traffic: {loop: open, rate: 5/s}
checks:
- replicated-log: {bound: unknown}
- linearizable
- eventual-leader
- recovers: {tolerates: auto}
duration: 4s
seeds: [1]
release: '2.0'
