name: null-k
title: Gossip pushes for ever
protocol: gossip
parameters: {k: null}
nodes: 4
checks: auto
