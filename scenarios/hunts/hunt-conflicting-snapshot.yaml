name: hunt-conflicting-snapshot
title: A Raft snapshot ends at an index where the follower has a conflicting entry
text: |
  n1 starts isolated, with twenty entries from term 1 of which the others have only the first. The
  others continue in later terms and compact their logs. When the partition heals, n1 receives a
  snapshot whose last index it also holds, but from a different term. A correct server compares
  terms, discards its log and installs the snapshot (figure 13, receiver steps 6 and 7).
protocol: raft
parameters:
  logs: {n1: [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1], n2: [1, 2], n3: [1, 2]}
  terms: {n1: 2}
  snapshot_every: 4
nodes: 3
link: {latency: 1ms..5ms}
traffic:
  {clients: 2, loop: closed, think: 100ms, operations: 6, machine: kv, keys: 2,
   mix: {append: 90%, get: 10%}, from: 1s, until: 6s, client: {timeout: 500ms}}
faults:
  - {at: 1us, until: 3s, partition: {isolate: n1}}
checks:
  - replicated-log
  - linearizable
  - converged: {field: machine}
duration: 6s
seeds: [1, 2, 3]
