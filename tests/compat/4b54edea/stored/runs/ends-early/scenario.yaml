name: ends-early
title: ends-early
protocol: "changed:SlowRaft"
nodes: 3
checks:
- replicated-log: {bound: 4.1s}
- linearizable
- eventual-leader: {bound: 8.1s}
- recovers: {tolerates: auto}
traffic:
  clients: 4
  think: 1us..2.086s
  keys: 3
  client: {timeout: 100ms}
  mix: {get: 75%, put: 25%}
  from: 0s
duration: 18.81s
ends_early: true
time_scale: 700ms
faults:
- {at: 0s, until: 6.8852s, link: all, loss: 2.82%, duplicate: 8.58%, duplicate_by: 627.2ms, 
    reorder: 5.72%, reorder_by: 397.6ms, optional: true}
- at: 49ms
  until: 126ms
  crash: [n1, n3]
  optional: true
- {at: 1.6337s, until: 1.8395s, crash: leader, optional: true}
- {at: 3.1064s, until: 3.3367s, crash: leader, optional: true}
- {at: 4.2843s, until: 4.3557s, crash: leader, optional: true}
- at: 5.6722s
  until: 7.91s
  crash: [n1, n3]
  escape: 0
  optional: true
- {at: 7.6921s, until: 7.692101s, crash: leader, optional: true}
