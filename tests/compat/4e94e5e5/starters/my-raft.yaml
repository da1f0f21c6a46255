name: my-raft
title: A majority elects a leader, which replicates a log
text: |
  The leader is cut off with a minority, and the majority elects another. The old leader commits
  nothing, and steps down when the partition heals. Then the new leader crashes and is replaced too.
protocol: raft
parameters: {check_quorum: false}  # if true, a leader that is cut off steps down by itself
nodes: 5  # named n1, n2, ...
link: {latency: 1ms..5ms}  # add loss: 10% for a lossy network
# Three clients read and write three keys, and retry a request after 100 ms.
traffic: {clients: 3, think: 100ms, keys: 3, from: 500ms, until: 7s, client: {timeout: 100ms}}
faults:
  - {at: 2s, for: 2s, partition: {minority: leader}}  # or name the sides: [[n1, n2], [n3, n4, n5]]
  - {at: 5s, crash: leader}  # or a node, such as n3; with for: 1s, it restarts
checks:
  - replicated-log  # one leader per term, and no committed entry is lost or changed
  - linearizable  # the clients see a single copy of the data
duration: 8s
