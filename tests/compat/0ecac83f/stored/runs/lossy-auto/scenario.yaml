name: lossy-auto
title: lossy-auto
protocol: heartbeat
nodes: 3
link: {loss: 1%}
faults:
- {at: 5s, crash: n3}
checks:
- strong-completeness: {bound: 4.4s}
duration: 12s
