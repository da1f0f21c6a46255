name: sized
title: The latency is 1 ms, because nodes and duration are written
protocol: swim
nodes: 3
faults: [{at: 1s, crash: n2}]
checks: auto
duration: 12s
