name: leak-after-loss
title: The property fails once the calm lifts the link's loss
protocol: gossip
nodes: 3
link: {loss: 99%}
workload: [{at: 100ms, node: n1, invoke: Publish, with: {rumor: r1}}]
checks: [delivered-to-all, {always: {that: "properties:nothing_spreads_late"}}]
duration: 2s
