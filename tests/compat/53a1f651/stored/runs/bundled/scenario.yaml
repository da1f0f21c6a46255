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
parameters: {vote_timeout: 150ms, inquire: 190ms, resend: 110ms, presume: abort, cooperative: true}
nodes: 2
link: {latency: 1ms..20ms, loss: 0%, duplicate: 0%}
workload:
- at: 3.5ms
  node: {random: 1}
  invoke: Transact
  with:
    add: {n1/a: 20, n3/b: 20}
- at: 30ms
  every: 45.2ms
  times: 18
  node: {random: 1}
  invoke: Transact
  with:
    read: [n1/x, n2/y]
    write:
      n1/x: "a{i}"
      n2/y: "a{i}"
- at: 43.8ms
  every: 52.1ms
  times: 16
  node: {random: 1}
  invoke: Transact
  with:
    read: [n2/y, n3/z]
    write:
      n3/z: "b{i}"
- at: 46.4ms
  every: 59.1ms
  times: 14
  node: {random: 1}
  invoke: Transact
  with:
    read: [n1/x, n3/z]
    write:
      n1/x: "c{i}"
      n2/w: "c{i}"
      n3/z: "c{i}"
- at: 52.1ms
  every: 66ms
  times: 12
  node: {random: 1}
  invoke: Transact
  with:
    read: [n1/a]
    add: {n1/a: -7, n3/b: 7}
- at: 36.2ms
  every: 100.8ms
  times: 8
  node: {random: 1}
  invoke: Transact
  with:
    add: {n1/a: 5, n3/b: -5}
- at: 41.9ms
  every: 93.8ms
  times: 9
  node: {random: 1}
  invoke: Transact
  with:
    read: [n2/w]
    write:
      n2/w: "d{i}"
- at: 52.3ms
  every: 79.9ms
  times: 12
  node: {random: 1}
  invoke: Transact
  with:
    read: [n1/x, n1/a, n2/y, n2/w, n3/z, n3/b]
time_scale: 100ms
checks:
- atomic-commit: {bound: 2s, may_block: all-uncertain}
- atomic-transactions
- always:
    that: "splitbrain.protocols.commit.two_phase:no_conflicts_in_doubt"
- eventually-always:
    that: "splitbrain.protocols.commit.two_phase:recovered_transactions_end"
    bound: 2s
duration: 3.3312s
seeds: [1, 2, 3]
mistake: counts-silence-as-yes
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
- {at: 0s, until: 716.6ms, link: all, loss: 2.44%, jitter: 14.6ms, optional: true}
- {at: 48.6ms, until: 207.1ms, pause: n2, timers_first: true, interleave: true, optional: true}
- at: 185.2ms
  until: 377.3ms
  partition: {isolate: n2}
  optional: true
- {at: 338.2ms, until: 582ms, pause: n2, timers_first: true, interleave: true, optional: true}
- at: 564.5ms
  until: 686.4ms
  partition: {isolate: n2}
  optional: true
- {at: 698.8ms, until: 731.2ms, hold: n1, optional: true}
- {at: 0s, until: 365.6ms, link: all, duplicate: 10.8%, duplicate_by: 365.6ms, optional: true}
