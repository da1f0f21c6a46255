name: slow-link
title: The calm keeps the link's latency, and ends its loss
protocol: raft
nodes: 3
link: {latency: 20ms, loss: 80%}
checks: [progress]
duration: 1500ms
