name: textbook-gossip
title: Rumors die out, and anti-entropy reaches the nodes that they missed
text: |
  Three nodes are cut off, and each side publishes a rumor. Both rumors die out
  before the partition heals, so only anti-entropy can carry them across. The
  three nodes also restart together, and their rumor survives only on disk.
protocol: gossip:Site
nodes: 12
link: {latency: 5ms..20ms, loss: 5%}
workload:
  - {at: 500ms, node: n1, invoke: Publish, with: {rumor: news}}
  - {at: 500ms, node: n12, invoke: Publish, with: {rumor: memo}}
faults:
  - {at: 200ms, until: 4s, partition: [[n10, n11, n12]]}
  - {at: 2s, for: 500ms, crash: [n10, n11, n12]}
checks:
  - delivered-to-all: {bound: 10s}
  - converged: {field: database}
metrics: [gossip]
duration: 15s
