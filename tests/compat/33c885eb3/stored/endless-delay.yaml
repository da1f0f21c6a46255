name: endless-delay
title: Raft serves nobody until the calm lifts the delay
protocol: raft
nodes: 3
faults: [{at: 500ms, link: all, delay: 2s}]
checks: [progress]
duration: 1500ms
