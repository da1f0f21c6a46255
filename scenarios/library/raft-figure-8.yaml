name: raft-figure-8
title: Raft paper, figure 8 - an entry stored on a majority is still overwritten
text: |
  The servers start after step (b) of figure 8 (section 5.4.2): n1 and n2 hold an entry from term 2,
  and n5 one from term 3 at the same index. With n4 and n5 down, n1 or n2 is elected in term 4 and
  replicates the old entry to n3, a majority, as in step (c). The entry is not from the leader's
  term, so it is not committed. The leader crashes, and n5 recovers, wins and overwrites it, as in
  step (d). A leader that committed old entries by counting replicas would have lost a committed
  entry. With --set parameters.noop=true a term 4 entry is replicated too, as in step (e), so n5
  cannot win.
protocol: raft
parameters:
  logs: {n1: [1, 2], n2: [1, 2], n3: [1], n4: [1], n5: [1, 3]}
  terms: {n1: 3, n2: 3, n3: 3, n4: 3}
  noop: false
nodes: 5
link: {latency: 2ms..10ms}
traffic:
  {clients: 3, loop: closed, think: 50ms, machine: kv, keys: 3,
   mix: {put: 40%, cas: 30%, append: 30%}, from: 5s, until: 8s, client: {timeout: 500ms}}
faults:
  - {at: 1ms, until: 2s, crash: n5}
  - {at: 2ms, until: 4s, crash: n4}
  - {at: 2s, until: 4s, crash: leader}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 9s
seeds: [1]
