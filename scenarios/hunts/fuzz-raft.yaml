name: fuzz-raft
title: Fuzz Raft with all its options and administrative operations
text: |
  Each seed draws the cluster size, every option, the clients, disk latency and clock drift. Servers
  are added, removed and demoted, one at a time and by joint consensus, while leadership is
  transferred and snapshots are forced. Raft's invariants must hold, the history must be
  linearizable, every operation must succeed, and the members must end with one leader and equal
  state machines. A connected majority must serve even if a fault lasts.
protocol: raft
parameters: {election_timeout: [100ms, 200ms], heartbeat: 40ms, clock_drift_ppm: 50000}
nodes: 3
link: {latency: 2ms..12ms}
traffic:
  {clients: 3, loop: closed, think: 30ms, machine: kv, keys: 2, from: 100ms, until: 3s,
   client: {timeout: 100ms, deadline: null, backoff: {cap: 100ms}}}
# There is no leader for the first call of an entry, so `times: 1` switches it off.
workload:
  - {at: 0s, every: 410ms, times: 7, node: leader, optional: true, invoke: ChangeMembership,
     with: {changes: [{remove: n3}]}}
  - {at: 0s, every: 370ms, times: 7, node: leader, optional: true, invoke: ChangeMembership,
     with: {changes: [{learner: n2}]}}
  - {at: 0s, every: 470ms, times: 7, node: leader, optional: true, invoke: ChangeMembership,
     with: {changes: [{remove: n1}, {learner: n2}, {add: n3}]}}
  - {at: 0s, every: 430ms, times: 7, node: leader, optional: true, invoke: ChangeMembership,
     with: {changes: [{learner: n1}], joint: true, auto_leave: false}}
  - {at: 0s, every: 290ms, times: 11, node: leader, optional: true, invoke: ChangeMembership,
     with: {changes: []}}
  - {at: 0s, every: 270ms, times: 11, node: leader, optional: true, invoke: ChangeMembership,
     with: {changes: [{add: n3}]}}
  - {at: 0s, every: 230ms, times: 11, node: leader, optional: true, invoke: ChangeMembership,
     with: {changes: [{add: n2}], joint: false}}
  - {at: 0s, every: 280ms, times: 11, node: leader, optional: true, invoke: ChangeMembership,
     with: {changes: [{add: n1}, {add: n2}]}}
  - {at: 0s, every: 390ms, times: 7, node: leader, optional: true, invoke: TransferLeadership,
     with: {to: n1}}
  - {at: 0s, every: 450ms, times: 7, node: leader, optional: true, invoke: TransferLeadership,
     with: {to: n3}}
  - {at: 0s, every: 130ms, times: 23, node: {random: 1}, optional: true, invoke: TakeSnapshot}
faults:
  - {at: 0s, until: 2500ms, link: all, reorder: 1%, reorder_by: 10ms, optional: true}
  - {at: 0s, until: 2500ms, link: [c1, c2], jitter: 1ms, optional: true}
  - {at: 1s, clock_step: {random: 2}, by: 1ms, optional: true}
  - {at: 2s, clock_step: leader, by: 1ms, optional: true}
  - {at: 0s, until: 3s, disk: all, fault: torn, optional: true}
draw:
  nodes: [3, 3, 4, 5, 5]
  membership:
    one_of:
      - {workload.0.times: 1, workload.1.times: 1, workload.2.times: 1, workload.3.times: 1,
         workload.5.times: 1, workload.6.times: 1, workload.7.times: 1}
      - {workload.0.times: 1, workload.1.times: 1, workload.2.times: 1, workload.3.times: 1,
         workload.5.times: 1, workload.6.times: 1, workload.7.times: 1,
         assumptions.crashes: stop}
      - {workload.2.times: 1, workload.3.times: 1, workload.7.times: 1}
      - {workload.0.times: 1, workload.1.times: 1, workload.3.times: 1}
      - {}
      - {parameters.learners: [n2], workload.2.times: 1}
      - {parameters.voters: [n1, n2], workload.3.times: 1}
  workload.0.every: 200ms..480ms
  workload.1.every: 200ms..480ms
  workload.2.every: 200ms..480ms
  workload.8.every: 200ms..480ms
  workload.9.every: 200ms..480ms
  transfers:
    one_of: [{workload.8.times: 1, workload.9.times: 1}, {workload.9.times: 1}, {}, {}]
  workload.10.times: [1, 23]
  elections:
    one_of:
      - {}
      - {parameters.pre_vote: false, faults.3.by: -1h}  # leases assume no such jump
      - {parameters.reads: lease}
      - {parameters.reads: lease}
      - {parameters.reads: lease, parameters.pre_vote: false}
      - {parameters.reads: log, parameters.sticky_leader: false}
      # A removed server would now depose every leader (dissertation, 4.2.3), so demote instead.
      - {parameters.pre_vote: false, parameters.sticky_leader: false,
         workload.0.with.changes: [{learner: n3}],
         workload.2.with.changes: [{learner: n1}, {learner: n2}, {add: n3}]}
  parameters.election_timeout: [[100ms, 200ms], [100ms, 140ms]]
  parameters.heartbeat: [40ms, 25ms]
  parameters.check_quorum: [true, false]
  priorities:
    one_of:
      - {}
      - {}
      - {parameters.priorities: true, node_parameters: {n2: {priority: 2}, n3: {priority: 1}}}
  parameters.noop: [true, true, false]
  parameters.pipeline: [true, true, false]
  parameters.window: [1024, 4, 1]
  parameters.batch: [0ms, 0ms, 8ms]
  parameters.max_uncommitted: [0, 0, 2]
  parameters.forward: [false, true]
  parameters.follower_reads: [false, true]
  parameters.snapshot_every: [0, 20, 5, 2]
  parameters.trailing: [0, 0, 3]
  parameters.chunk: [1000, 1]
  parameters.catch_up_rounds: [10, 0, 1]
  parameters.observe_commits: [false, true]
  bundled_raft_keep_alive:  # this name tells the loader to skip it for your own subclass
    one_of: [{}, {}, {}, {parameters.keep_alive: 300ms}, {parameters.keep_alive: 1h}]
  sessions:
    one_of:
      - {}
      - {parameters.session_lifetime: 0s}
      - {faults.1.duplicate: 20%, faults.1.duplicate_by: 500ms}
      # An operation fails if its session expires, which `progress` does not allow.
      - {parameters.session_lifetime: 200ms, parameters.session_sweep: 3,
         faults.1.duplicate: 20%, faults.1.duplicate_by: 500ms,
         checks.2: {finally: {that: "splitbrain.protocols.consensus.raft.invariants:clients_are_served"}}}
      # These clients give up, and believe a server that says that their request had no effect.
      # Abandoned writes make a history hard to check, hence the small search budget.
      - {traffic.client.deadline: 500ms, traffic.client.network-duplicates: false,
         assumptions.duplicates: false, parameters.session_lifetime: 500ms,
         checks.1: {linearizable: {steps: 20000}}, checks.2: {sequential: {steps: 20000}}}
  disks_at_start:  # skipped for a class whose term or log is not durable
    one_of:
      - {}
      - {}
      - {parameters.logs: {n1: [1, 1, 2, 2, 2], n2: [1, 1, 3], n3: [1]}, parameters.terms: {n3: 6}}
  traffic.clients: 2..4
  throughput:
    one_of:
      - {traffic.think: 1ms..60ms, traffic.client.timeout: 200ms}
      - {traffic.think: 1ms..60ms, traffic.client.timeout: 30ms}
      - {traffic.think: 1ms..200ms, traffic.client.timeout: 60ms}
      - {traffic.think: 1ms..60ms, traffic.client.timeout: 30ms, link.latency: 1ms..3ms}
      - {traffic.think: 1ms..60ms, traffic.client.timeout: 60ms, link.latency: 1ms..25ms}
      - {traffic.think: 1ms..200ms, traffic.client.timeout: 30ms, link.latency: 1ms..25ms}
      # These may move only one entry per round trip, and every retry appends one. So the clients
      # retry more slowly than that, and the run leaves time to send a follower the whole log.
      - {parameters.max_batch: 1, parameters.fast_backup: false, duration: 9s,
         traffic.think: 1ms..100ms, traffic.client.timeout: 60ms, link.latency: 1ms..3ms}
      - {parameters.max_batch: 3, duration: 9s,
         traffic.think: 1ms..60ms, traffic.client.timeout: 30ms, link.latency: 1ms..3ms}
      - {parameters.max_batch: 1, duration: 9s,
         traffic.think: 1ms..200ms, traffic.client.timeout: 200ms}
      - {parameters.max_batch: 3, parameters.fast_backup: false, duration: 9s,
         traffic.think: 1ms..200ms, traffic.client.timeout: 60ms}
      - {parameters.fast_backup: false, duration: 9s,
         traffic.think: 1ms..200ms, traffic.client.timeout: 200ms, link.latency: 1ms..25ms}
      - {parameters.max_batch: 3, duration: 9s,
         traffic.think: 1ms..200ms, traffic.client.timeout: 200ms, link.latency: 1ms..25ms}
  commands:
    one_of:
      - {}
      - {traffic.keys: 1, traffic.mix: {get: 50%, append: 50%}}
      - {traffic.keys: 1, traffic.mix: {get: 85%, put: 15%}}
      - {traffic.machine: bank}
      - {traffic.machine: lock}
  disk: [null, null, {sync: 1ms..4ms}]
  clocks: [null, {n1: {ppm: -20000}, n2: {ppm: 20000, offset: 5s}, n3: {ppm: 20000}}]
  late_messages:
    one_of:
      - {}
      - {}
      - {faults.0.reorder: 20%, faults.0.reorder_by: 500ms}
      - {faults.0.link: {random: 1}, faults.0.reorder: 40%, faults.0.reorder_by: 400ms}
  faults.1.loss: [0%, 0%, 25%]  # clients turn to followers only after a timeout
  faults.2.at: 500ms..2500ms
  faults.2.by: [1ms, 90ms, 2h]
  faults.3.at: 500ms..2500ms
  bundled_off: {membership: {workload.4.times: 1}}  # for `--set draw.membership=off`
nemesis: auto
time_scale: 150ms
checks:
  - replicated-log
  - linearizable
  - progress: {bound: 4500ms, from: 100ms}
  - eventual-leader: {bound: 3500ms}
  - finally: {that: "splitbrain.protocols.consensus.raft.invariants:members_converged"}
  - always: {that: "splitbrain.protocols.consensus.raft.invariants:leases_are_backed"}
  - recovers: {tolerates: auto}  # skips a seed that changes the voters, for example
duration: 5s
seeds: [1, 2, 3]
