name: slow-link
title: "The calm keeps the link's latency, and ends its loss"
protocol: raft
nodes: 3
link: {latency: 20ms, loss: 80%}
checks: [progress]
duration: 1500ms
traffic:
  clients: 3
  think: 100ms
  keys: 3
  client: {timeout: 200ms}
seeds: [1]
release: '2.0'
