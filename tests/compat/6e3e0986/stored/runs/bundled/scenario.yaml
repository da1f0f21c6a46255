name: fuzz-two-phase-commit
title: Fuzz two-phase commit with all its options
text: |
  Each seed draws the cluster size, the shards, the presumption, the termination protocol, the
  timeouts, disk latency and clock drift. Transactions on one to three shards read, write and
  transfer amounts, and some overdraw an account. Decisions must be atomic and be reached once the
  faults end, conflicting transactions must never be prepared together, and the history must be
  strictly serializable. A coordinator that recovers must finish its transactions. In some seeds
  nodes crash for good, which may block only what the termination protocol cannot resolve.
protocol: two-phase-commit
parameters:
  vote_timeout: 250ms
  inquire: 80ms
  resend: 140ms
  shards: [n1, n2, n3]
  presume: nothing
  cooperative: false
nodes: 4
link: {latency: 1ms..8ms, loss: 3%, duplicate: 10%}
workload:
- at: 5.1ms
  node: {random: 1}
  invoke: Transact
  with:
    add: {n1/a: 20, n3/b: 20}
- at: 25.5ms
  every: 66.2ms
  times: 18
  node: {random: 1}
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write:
      n1/x: "a{i}"
      n2/y: "a{i}"
- at: 30.5ms
  every: 76.4ms
  times: 16
  node: {random: 1}
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write:
      n3/z: "b{i}"
- at: 35.6ms
  every: 86.5ms
  times: 14
  node: {random: 1}
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write:
      n1/x: "c{i}"
      n2/w: "c{i}"
      n3/z: "c{i}"
- at: 40.7ms
  every: 96.7ms
  times: 12
  node: {random: 1}
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 45.8ms
  every: 147.6ms
  times: 8
  node: {random: 1}
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 50.9ms
  every: 137.4ms
  times: 9
  node: {random: 1}
  invoke: Transact
  with:
    read: [n2/w]
    write:
      n2/w: "d{i}"
- at: 56ms
  every: 117.1ms
  times: 12
  node: {random: 1}
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
time_scale: 100ms
checks:
- atomic-commit: {bound: 2s, may_block: coordinator-down}
- atomic-transactions
- always:
    that: "splitbrain.protocols.commit.two_phase:no_conflicts_in_doubt"
- eventually-always:
    that: "splitbrain.protocols.commit.two_phase:recovered_transactions_end"
    bound: 2s
duration: 3.7441s
seeds: [1, 2, 3]
mistake: counts-silence-as-yes
assumptions: {crashes: stop}
disk: {sync: 1ms..4ms}
clocks:
  n1: {ppm: -100000}
  n2: {ppm: 100000}
drawn:
  shards:
    one_of:
    - {nodes: 3}
    - {nodes: 2}
    - {nodes: 4}
    - nodes: 4
      parameters.shards: [n1, n2, n3]
    - nodes: 5
      parameters.shards: [n3, n2, n1]
  parameters.presume: [abort, commit, nothing]
  termination:
    one_of:
    - {checks.0.may_block: coordinator-down, parameters.cooperative: false}
    - {checks.0.may_block: all-uncertain, parameters.cooperative: true}
  parameters.vote_timeout: 30ms..300ms
  parameters.inquire: 10ms..200ms
  parameters.resend: 30ms..400ms
  assumptions:
  - null
  - null
  - null
  - {crashes: stop}
  link.latency: [1ms..8ms, 1ms..20ms]
  link.loss: [0%, 0%, 3%]
  link.duplicate: [0%, 10%]
  disk:
  - null
  - {sync: 1ms..4ms}
  clocks:
  - null
  - n1: {ppm: -100000}
    n2: {ppm: 100000}
faults:
- at: 100.3ms
  until: 409.3ms
  partition: {from: all, to: n4}
  keep_in_flight: true
  optional: true
- {at: 126.4ms, until: 507.4ms, pause: n3, timers_first: true, optional: true}
- {at: 246.1ms, crash: n4, optional: true}
- at: 307.7ms
  until: 418.7ms
  partition: {from: n3, to: n1}
  keep_in_flight: true
  optional: true
- at: 394.9ms
  until: 708.9ms
  partition: {from: n3, to: all}
  keep_in_flight: true
  optional: true
- {at: 519.5ms, until: 641.5ms, pause: n3, optional: true}
- {at: 623.7ms, until: 720.5ms, pause: n1, optional: true}
- at: 821.2ms
  until: 989.2ms
  partition: {from: n3, to: all}
  keep_in_flight: true
  optional: true
- {at: 1.0319s, until: 1.1441s, pause: n2, optional: true}
- at: 1.0731s
  until: 1.1441s
  partition: {from: n2, to: all}
  optional: true
