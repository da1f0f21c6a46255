name: random-twice
title: The second random crash picks the node that is already down
protocol: heartbeat
nodes: 3
link: {latency: 1ms..5ms}
faults:
- at: 1s
  crash: {random: 1}
- at: 2s
  crash: {random: 1}
checks:
- strong-completeness: {bound: 4s}
duration: 7s
