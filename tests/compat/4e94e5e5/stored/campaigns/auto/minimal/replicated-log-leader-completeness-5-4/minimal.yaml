name: auto-minimal
title: "A minimal scenario for replicated-log: leader completeness (§5.4)"
text: |
  Property: a leader's log contains every entry committed in earlier terms (§5.4). Violated:
  n3 leads term 2 without the committed entry 13: its log ends at entry 11.
protocol: raft
mistake: votes-for-any-log
nodes: 3
link: {latency: 1ms..20ms}
traffic:
  clients: 1
  think: 1us..15ms
  machine: kv
  keys: 1
  client:
    timeout: 330ms
    backoff: {base: 10ms, cap: 100ms}
  from: 0s
  idle: {from: 2.368s, until: 4.8s}
checks: [replicated-log]
duration: 1.691054s
faults:
- at: 7ms
  until: 259ms
  partition:
  - [n3]
  keep_in_flight: true
  optional: true
- at: 575ms
  until: 762ms
  partition: {from: all, to: n2}
  keep_in_flight: true
  optional: true
- at: 952ms
  until: 1.532s
  partition:
  - [n3]
  keep_in_flight: true
  optional: true
- at: 1.311s
  until: 1.481s
  partition: {from: all, to: n2}
  optional: true
- at: 1.57s
  until: 1.724s
  partition: {from: all, to: n2}
  keep_in_flight: true
  optional: true
seeds: [6]
