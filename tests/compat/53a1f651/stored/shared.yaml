name: shared
title: A run whose faults depend on the release that draws them
protocol: raft
nodes: 3
nemesis: auto
checks: [replicated-log]
duration: 2s
