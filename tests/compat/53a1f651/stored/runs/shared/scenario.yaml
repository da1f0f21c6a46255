name: shared
title: A run whose faults depend on the release that draws them
protocol: raft
nodes: 3
checks: [replicated-log]
duration: 2.8s
time_scale: 200ms
faults: []
