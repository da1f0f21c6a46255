name: fuzz-raft
title: Fuzz Raft with all its options and administrative operations
text: |
  Each seed draws the cluster size, every option, the clients, disk latency and clock drift. Servers
  are added, removed and demoted, one at a time and by joint consensus, while leadership is
  transferred and snapshots are forced. Raft's invariants must hold, the history must be
  linearizable, every operation must succeed, and the members must end with one leader and equal
  state machines. In about a third of the seeds a crash or a partition lasts, and the connected
  majority must serve. A subclass owes that in a few more seeds, such as those with learners. Most
  seeds also aim at a situation that random faults seldom produce, such as a torn write, a restart
  during a snapshot's transfer, or a leader that dies after a promotion.
protocol: "changed:SlowRaft"
parameters:
  clock_drift_ppm: 50000
  reads: lease
  check_quorum: true
  noop: true
  pipeline: false
  window: 1024
  batch: 0s
  max_uncommitted: 2
  forward: false
  follower_reads: false
  snapshot_every: 0
  trailing: 3
  chunk: 1
  catch_up_rounds: 10
  observe_commits: true
  session_lifetime: 1s
  session_sweep: 3
  max_batch: 3
  learners: []
  voters: null
nodes: 5
link: {latency: 5ms..125ms}
traffic:
  clients: 3
  loop: closed
  think: 5ms..1s
  machine: kv
  keys: 1
  from: 500ms
  until: 15s
  client:
    timeout: 1s
    deadline: null
    backoff: {cap: 500ms}
  mix: {get: 85%, put: 15%}
  pinned: false
workload:
- at: 0s
  every: 1.3s
  times: 1
  node: leader
  optional: true
  invoke: ChangeMembership
  with:
    changes:
    - {remove: n3}
- at: 0s
  every: 1.6s
  times: 1
  node: leader
  optional: true
  invoke: ChangeMembership
  with:
    changes:
    - {learner: n2}
- at: 0s
  every: 1.9s
  times: 7
  node: leader
  optional: true
  invoke: ChangeMembership
  with:
    changes:
    - {remove: n1}
    - {learner: n2}
    - {add: n3}
- at: 0s
  every: 2.15s
  times: 1
  node: leader
  optional: true
  invoke: ChangeMembership
  with:
    changes:
    - {learner: n1}
    joint: true
    auto_leave: false
- at: 0s
  every: 1.45s
  times: 1
  node: leader
  optional: true
  invoke: ChangeMembership
  with:
    changes: []
- at: 0s
  every: 1.35s
  times: 1
  node: leader
  optional: true
  invoke: ChangeMembership
  with:
    changes:
    - {add: n3}
- at: 0s
  every: 1.15s
  times: 1
  node: leader
  optional: true
  invoke: ChangeMembership
  with:
    changes:
    - {add: n2}
    joint: false
- at: 0s
  every: 1.4s
  times: 11
  node: leader
  optional: true
  invoke: ChangeMembership
  with:
    changes:
    - {add: n1}
    - {add: n2}
- at: 0s
  every: 2.1s
  times: 7
  node: leader
  optional: true
  invoke: TransferLeadership
  with: {to: n1}
- at: 0s
  every: 1.4s
  times: 7
  node: leader
  optional: true
  invoke: TransferLeadership
  with: {to: n3}
- at: 0s
  every: 650ms
  times: 23
  node: {random: 1}
  optional: true
  invoke: TakeSnapshot
faults:
- {at: 0s, until: 12.5s, link: all, reorder: 1%, reorder_by: 50ms, optional: true}
- at: 0s
  until: 12.5s
  link: [c1, c2]
  jitter: 5ms
  duplicate: 20%
  duplicate_by: 2.5s
  optional: true
- at: 2.5s
  clock_step: {random: 2}
  by: 10h
  optional: true
- {at: 7.5s, clock_step: leader, by: 5ms, optional: true}
- {at: 0s, until: 15s, disk: all, fault: torn, optional: true}
- {at: 50ms, crash: n4, optional: true}
- at: 0s
  until: 14s
  partition: {isolate: trigger}
  after: {observes: ConfigurationChanged, node: leader}
  for: 1.25s
  repeat: all
  optional: true
- at: 941ms
  until: 2.209s
  hold: {from: n4, to: n3}
  optional: true
- {at: 3.916s, until: 3.961s, crash: n1, optional: true}
- {at: 3.977s, until: 4.81s, hold: n1, optional: true}
- at: 7.057s
  until: 7.057001s
  crash: [n1, n2, n3, n5]
  optional: true
- {at: 10.504s, until: 10.709s, crash: n1, optional: true}
- {at: 11.108s, until: 11.108001s, crash: n2, optional: true}
- at: 12.705s
  until: 13.5s
  hold: {from: all, to: n1}
  optional: true
- {at: 0s, until: 13.5s, message: all, does: replay, times: all, optional: true}
- {at: 2.932s, until: 2.932001s, crash: n3, optional: true}
- {at: 5.864s, until: 5.864001s, crash: n2, optional: true}
- {at: 8.796s, until: 8.796001s, crash: n3, optional: true}
- {at: 11.728s, until: 11.728001s, crash: n2, optional: true}
time_scale: 750ms
checks:
- replicated-log
- linearizable
- finally:
    that: "splitbrain.protocols.consensus.raft.invariants:clients_are_served"
- eventual-leader: {bound: 17.5s}
- finally:
    that: "splitbrain.protocols.consensus.raft.invariants:members_converged"
- always:
    that: "splitbrain.protocols.consensus.raft.invariants:leases_are_backed"
- recovers: {tolerates: auto}
- finally:
    that: "splitbrain.protocols.consensus.raft.invariants:changes_are_complete"
duration: 45s
ends_early: true
seeds: [1, 2, 3]
fitted:
  defaults: [election_timeout, heartbeat]
  time_factor: 5.0
  own_checks: []
clocks:
  n1: {ppm: -20000}
  n2: {ppm: 20000, offset: 25s}
  n3: {ppm: 20000}
assumptions: {crashes: recover}
drawn:
  nodes:
    one_of:
    - {nodes: 5}
  membership:
    one_of:
    - workload.0.times: 1
      workload.1.times: 1
      workload.2.times: 7
      workload.3.times: 1
      workload.5.times: 1
      workload.6.times: 1
      workload.7.times: 11
      assumptions.crashes: recover
      parameters.learners: []
      parameters.voters: null
  workload.0.every: 1s..2.4s
  workload.1.every: 1s..2.4s
  workload.2.every: 1s..2.4s
  workload.8.every: 1s..2.4s
  workload.9.every: 1s..2.4s
  transfers:
    one_of:
    - {workload.8.times: 1, workload.9.times: 1}
    - {workload.8.times: 7, workload.9.times: 1}
    - {workload.8.times: 7, workload.9.times: 7}
    - {workload.8.times: 7, workload.9.times: 7}
  workload.10.times: [1, 23]
  elections:
    one_of:
    - faults.3.by: 5ms
      workload.0.with.changes:
      - {remove: n3}
      workload.2.with.changes:
      - {remove: n1}
      - {learner: n2}
      - {add: n3}
    - faults.3.by: "-5h"
      workload.0.with.changes:
      - {remove: n3}
      workload.2.with.changes:
      - {remove: n1}
      - {learner: n2}
      - {add: n3}
      parameters.pre_vote: false
    - faults.3.by: 5ms
      workload.0.with.changes:
      - {remove: n3}
      workload.2.with.changes:
      - {remove: n1}
      - {learner: n2}
      - {add: n3}
      parameters.reads: lease
    - faults.3.by: 5ms
      workload.0.with.changes:
      - {remove: n3}
      workload.2.with.changes:
      - {remove: n1}
      - {learner: n2}
      - {add: n3}
      parameters.reads: lease
    - faults.3.by: 5ms
      workload.0.with.changes:
      - {remove: n3}
      workload.2.with.changes:
      - {remove: n1}
      - {learner: n2}
      - {add: n3}
      parameters.reads: lease
      parameters.pre_vote: false
    - faults.3.by: 5ms
      workload.0.with.changes:
      - {remove: n3}
      workload.2.with.changes:
      - {remove: n1}
      - {learner: n2}
      - {add: n3}
      parameters.reads: log
      parameters.sticky_leader: false
    - faults.3.by: 5ms
      workload.0.with.changes:
      - {learner: n3}
      workload.2.with.changes:
      - {learner: n1}
      - {learner: n2}
      - {add: n3}
      parameters.pre_vote: false
      parameters.sticky_leader: false
  parameters.check_quorum: [true, false]
  priorities:
    one_of:
    - {}
    - {}
    - parameters.priorities: true
      node_parameters:
        n2: {priority: 2}
        n3: {priority: 1}
  parameters.noop: [true, true, false]
  parameters.pipeline: [true, true, false]
  parameters.window: [1024, 4, 1]
  parameters.batch: [0s, 0s, 40ms]
  parameters.max_uncommitted: [0, 0, 2]
  parameters.forward: [false, true]
  parameters.follower_reads: [false, true]
  parameters.snapshot_every: [0, 20, 5, 2]
  parameters.trailing: [0, 0, 3]
  parameters.chunk: [1000, 1]
  parameters.catch_up_rounds: [10, 0, 1]
  parameters.observe_commits: [false, true]
  sessions:
    one_of:
    - checks.2:
        progress: {bound: 22.5s, from: 500ms}
      traffic.client.deadline: null
      checks.1: linearizable
    - checks.2:
        progress: {bound: 22.5s, from: 500ms}
      traffic.client.deadline: null
      checks.1: linearizable
      parameters.session_lifetime: 0s
    - checks.2:
        progress: {bound: 22.5s, from: 500ms}
      traffic.client.deadline: null
      checks.1: linearizable
      faults.1.duplicate: 20%
      faults.1.duplicate_by: 2.5s
    - checks.2:
        finally:
          that: "splitbrain.protocols.consensus.raft.invariants:clients_are_served"
      traffic.client.deadline: null
      checks.1: linearizable
      parameters.session_lifetime: 1s
      parameters.session_sweep: 3
      faults.1.duplicate: 20%
      faults.1.duplicate_by: 2.5s
    - checks.2:
        sequential: {steps: 20000}
      traffic.client.deadline: 2.5s
      checks.1:
        linearizable: {steps: 20000}
      traffic.client.network-duplicates: false
      assumptions.duplicates: false
      parameters.session_lifetime: 2.5s
  disks_at_start:
    one_of:
    - {}
    - {}
    - parameters.logs:
        n1: [1, 1, 2, 2, 2]
        n2: [1, 1, 3]
        n3: [1]
      parameters.terms: {n3: 6}
  traffic.clients: 2..4
  throughput:
    one_of:
    - {traffic.think: 5ms..300ms, traffic.client.timeout: 1s, link.latency: 10ms..60ms, duration: 
        25s}
    - {traffic.think: 5ms..300ms, traffic.client.timeout: 150ms, link.latency: 10ms..60ms, 
        duration: 25s}
    - {traffic.think: 5ms..1s, traffic.client.timeout: 300ms, link.latency: 10ms..60ms, duration: 
        25s}
    - {traffic.think: 5ms..300ms, traffic.client.timeout: 150ms, link.latency: 5ms..15ms, duration: 
        25s}
    - {traffic.think: 5ms..300ms, traffic.client.timeout: 300ms, link.latency: 5ms..125ms, 
        duration: 25s}
    - {traffic.think: 5ms..1s, traffic.client.timeout: 150ms, link.latency: 5ms..125ms, duration: 
        25s}
    - {traffic.think: 5ms..500ms, traffic.client.timeout: 300ms, link.latency: 5ms..15ms, duration: 
        45s, parameters.max_batch: 1, parameters.fast_backup: false}
    - {traffic.think: 5ms..300ms, traffic.client.timeout: 150ms, link.latency: 5ms..15ms, duration: 
        45s, parameters.max_batch: 3}
    - {traffic.think: 5ms..1s, traffic.client.timeout: 1s, link.latency: 10ms..60ms, duration: 45s,
      parameters.max_batch: 1}
    - {traffic.think: 5ms..1s, traffic.client.timeout: 300ms, link.latency: 10ms..60ms, duration: 
        45s, parameters.max_batch: 3, parameters.fast_backup: false}
    - {traffic.think: 5ms..1s, traffic.client.timeout: 1s, link.latency: 5ms..125ms, duration: 45s,
      parameters.fast_backup: false}
    - {traffic.think: 5ms..1s, traffic.client.timeout: 1s, link.latency: 5ms..125ms, duration: 45s,
      parameters.max_batch: 3}
  commands:
    one_of:
    - {traffic.keys: 2, traffic.machine: kv}
    - traffic.keys: 1
      traffic.machine: kv
      traffic.mix: {get: 50%, append: 50%}
    - traffic.keys: 1
      traffic.machine: kv
      traffic.mix: {get: 85%, put: 15%}
    - {traffic.keys: 2, traffic.machine: bank}
    - {traffic.keys: 2, traffic.machine: lock}
  disk:
  - null
  - null
  - {sync: 5ms..20ms}
  clocks:
  - null
  - n1: {ppm: -20000}
    n2: {ppm: 20000, offset: 25s}
    n3: {ppm: 20000}
  late_messages:
    one_of:
    - {faults.0.reorder: 1%, faults.0.reorder_by: 50ms, faults.0.link: all}
    - {faults.0.reorder: 1%, faults.0.reorder_by: 50ms, faults.0.link: all}
    - {faults.0.reorder: 20%, faults.0.reorder_by: 2.5s, faults.0.link: all}
    - faults.0.reorder: 40%
      faults.0.reorder_by: 2s
      faults.0.link: {random: 1}
  faults.1.loss: [0%, 0%, 25%]
  faults.2.at: 2.5s..12.5s
  faults.2.by: [5ms, 450ms, 10h]
  faults.3.at: 2.5s..12.5s
  bundled_membership_cases:
    one_of:
    - assumptions.crashes: recover
      workload.4.times: 1
      workload.0.times: 1
      workload.1.times: 1
      workload.2.times: 7
      workload.3.times: 1
      workload.5.times: 1
      workload.6.times: 1
      workload.7.times: 11
      parameters.learners: []
      parameters.voters: null
      nodes: 5
      traffic.pinned: false
      checks.recovers.tolerates: auto
      faults.5: {at: 50ms, crash: n4, optional: true}
      faults.6:
        at: 0s
        until: 14s
        after: {observes: ConfigurationChanged, node: leader}
        repeat: all
        for: 1.25s
        partition: {isolate: trigger}
        optional: true
      checks.7:
        finally:
          that: "splitbrain.protocols.consensus.raft.invariants:changes_are_complete"
