name: no-checks
title: A scenario without checks or traffic is inconclusive
protocol: raft
nodes: 3
faults:
- {at: 1s, crash: leader}
duration: 2s
