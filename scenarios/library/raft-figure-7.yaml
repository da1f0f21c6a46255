name: raft-figure-7
title: Raft paper, figure 7 - the leader repairs six divergent logs
text: |
  Seven servers start with the logs of figure 7 (section 5.3): n1 is the leader at the top, and n2
  to n7 are followers (a) to (f). Some lack entries, some have extra uncommitted ones, and (f) has
  entries from two terms that it never replicated. (a), (c) and (d), which could also win, are
  paused for a second so that n1 is elected in term 8. Every log then converges to the leader's: a
  conflicting entry is deleted with all that follow it. With --set parameters.fast_backup=false the
  leader backtracks one entry at a time. To see who else can be elected, replace the faults with
  [{at: 0s, crash: n1}, {at: 1ms, fire: n2, type: ElectionTimeout}].
protocol: raft
parameters:
  logs:
    n1: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]
    n2: [1, 1, 1, 4, 4, 5, 5, 6, 6]
    n3: [1, 1, 1, 4]
    n4: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6]
    n5: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7]
    n6: [1, 1, 1, 4, 4, 4, 4]
    n7: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3]
  terms: {n1: 7}
nodes: 7
link: {latency: 2ms..10ms}
traffic:
  {clients: 2, loop: closed, think: 50ms, machine: kv, keys: 3, from: 2s, until: 5s,
   client: {timeout: 500ms}}
faults:
  - {at: 1ms, until: 1s, pause: [n2, n4, n5]}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 6s
seeds: [1]
