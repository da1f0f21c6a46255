name: departure
title: departure
protocol: "changed:SlowAndQuiet"
nodes: 3
faults:
- {at: 5s, for: 2s, crash: n3}
checks:
- eventually-perfect: {bound: 13s}
duration: 27s
