name: lossy-link
title: The rumor spreads once the calm lifts the link's loss
protocol: gossip
nodes: 3
link: {loss: 95%}
checks: auto
duration: 3s
