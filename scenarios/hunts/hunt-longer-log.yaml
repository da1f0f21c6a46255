name: hunt-longer-log
title: The longest Raft log is not the most up-to-date one
text: |
  n1 starts with twenty entries from term 1; n2 and n3 have shorter logs that end in term 2. n1 is
  isolated until just after the leader crashes. It then has the longer log, but the other survivor
  has the later last term and all committed entries (section 5.4.1). n1 must not win that election.
protocol: raft
parameters:
  logs: {n1: [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1], n2: [1, 2], n3: [1, 2]}
  terms: {n1: 2}
nodes: 3
link: {latency: 1ms..5ms}
traffic:
  {clients: 2, loop: closed, think: 100ms, operations: 3, machine: kv, keys: 2,
   mix: {append: 50%, get: 50%}, from: 1s, until: 6s, client: {timeout: 500ms}}
faults:
  - {at: 1us, until: 3100ms, partition: {isolate: n1}}
  - {at: 3s, for: 2s, crash: leader}
checks:
  - replicated-log
  - linearizable
duration: 7s
seeds: [1, 2, 3]
