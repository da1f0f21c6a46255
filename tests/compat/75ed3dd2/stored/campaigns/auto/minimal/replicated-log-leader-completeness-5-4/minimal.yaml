name: auto-minimal
title: "A minimal scenario for replicated-log: leader completeness (§5.4)"
text: |
  Property: a leader's log contains every entry committed in earlier terms (§5.4). Violated:
  n3 leads term 2 with a different entry at the committed index 2.
protocol: raft
mistake: votes-for-any-log
nodes: 3
link: {latency: 1ms..20ms}
traffic:
  clients: 1
  think: 1us..13ms
  machine: kv
  keys: 1
  client:
    timeout: 150ms
    backoff: {base: 10ms, cap: 100ms}
  from: 0s
checks: [replicated-log]
duration: 706.848ms
faults:
- {at: 10ms, until: 532ms, hold: n3, both: false, optional: true}
- {at: 435ms, until: 771ms, hold: leader, both: false, optional: true}
seeds: [4]
