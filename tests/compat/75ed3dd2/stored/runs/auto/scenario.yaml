name: auto
title: Automatic faults find a Raft that votes for any log
protocol: raft
mistake: votes-for-any-log
nodes: 3
link: {latency: 1ms..20ms}
traffic:
  clients: 1
  think: 1us..62ms
  machine: kv
  keys: 1
  client:
    timeout: 366ms
    backoff: {base: 10ms, cap: 100ms}
  from: 0s
checks: [replicated-log]
duration: 4.8s
time_scale: 200ms
faults:
- at: 77ms
  until: 819ms
  partition: {from: all, to: leader}
  keep_in_flight: true
  optional: true
- at: 815ms
  until: 1.308s
  crash: [n2, n3]
  optional: true
- {at: 1.243s, until: 1.656s, crash: leader, optional: true}
- at: 1.699s
  until: 2.154s
  partition:
  - [n1]
  keep_in_flight: true
  optional: true
- {at: 2.098s, until: 2.797s, crash: n1, escape: 1, optional: true}
- {at: 2.747s, until: 3.317s, crash: n2, optional: true}
- {at: 3.19s, until: 3.941s, crash: n1, optional: true}
- at: 3.86s
  until: 4s
  partition: {from: all, to: leader}
  optional: true
