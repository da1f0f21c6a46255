name: endless-loss
title: The rumor spreads once the calm lifts the loss
protocol: gossip
nodes: 3
faults: [{at: 0s, link: all, loss: 95%}]
checks: auto
duration: 3s
