name: open-loop
title: An open loop of one client, under the guarantees of Raft
protocol: raft
nodes: 3
traffic: {loop: open, rate: 5/s}
checks: auto
duration: 4s
