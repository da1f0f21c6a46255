name: fuzz-raft
title: Fuzz Raft with all its options and administrative operations
text: |
  Each seed draws the cluster size, every option, the clients, disk latency and clock drift. Servers
  are added, removed and demoted, one at a time and by joint consensus, while leadership is
  transferred and snapshots are forced. Raft's invariants must hold, the history must be
  linearizable, every operation must succeed, and the members must end with one leader and equal
  state machines. In about half of the seeds a crash or a partition lasts, and the connected
  majority must serve. A subclass owes that in a few more seeds, such as those with learners. Most
  seeds also aim at a situation that random faults seldom produce, such as a torn write, a restart
  during a snapshot's transfer, or a leader that dies after a promotion.
protocol: raft
parameters: {election_timeout: [100ms, 200ms], heartbeat: 40ms, clock_drift_ppm: 50000}
nodes: 3
link: {latency: 2ms..12ms}
traffic:
  {clients: 3, loop: closed, think: 30ms, machine: kv, keys: 2, from: 100ms, until: 3s,
   client: {timeout: 100ms, deadline: null, backoff: {cap: 100ms}}}
# There is no leader for the first call of an entry, so `times: 1` switches it off.
workload:
  - {name: remove-n3, at: 0s, every: 410ms, times: 7, node: leader, optional: true,
     invoke: ChangeMembership, with: {changes: [{remove: n3}]}}
  - {name: demote-n2, at: 0s, every: 370ms, times: 7, node: leader, optional: true,
     invoke: ChangeMembership, with: {changes: [{learner: n2}]}}
  - {name: replace-n1, at: 0s, every: 470ms, times: 7, node: leader, optional: true,
     invoke: ChangeMembership, with: {changes: [{remove: n1}, {learner: n2}, {add: n3}]}}
  - {name: enter-joint, at: 0s, every: 430ms, times: 7, node: leader, optional: true,
     invoke: ChangeMembership, with: {changes: [{learner: n1}], joint: true, auto_leave: false}}
  - {name: leave-joint, at: 0s, every: 290ms, times: 11, node: leader, optional: true,
     invoke: ChangeMembership, with: {changes: []}}
  - {name: add-n3, at: 0s, every: 270ms, times: 11, node: leader, optional: true,
     invoke: ChangeMembership, with: {changes: [{add: n3}]}}
  - {name: add-n2, at: 0s, every: 230ms, times: 11, node: leader, optional: true,
     invoke: ChangeMembership, with: {changes: [{add: n2}], joint: false}}
  - {name: add-two, at: 0s, every: 280ms, times: 11, node: leader, optional: true,
     invoke: ChangeMembership, with: {changes: [{add: n1}, {add: n2}]}}
  - {name: transfer-to-n1, at: 0s, every: 390ms, times: 7, node: leader, optional: true,
     invoke: TransferLeadership, with: {to: n1}}
  - {name: transfer-to-n3, at: 0s, every: 450ms, times: 7, node: leader, optional: true,
     invoke: TransferLeadership, with: {to: n3}}
  - {name: snapshots, at: 0s, every: 130ms, times: 23, node: {random: 1}, optional: true,
     invoke: TakeSnapshot}
faults:
  - {name: late-messages, at: 0s, until: 2500ms, link: all, reorder: 1%, reorder_by: 10ms,
     optional: true}
  - {name: client-links, at: 0s, until: 2500ms, link: [c1, c2], jitter: 1ms, optional: true}
  - {name: clock-step, at: 1s, clock_step: {random: 2}, by: 1ms, optional: true}
  - {name: leader-clock-step, at: 2s, clock_step: leader, by: 1ms, optional: true}
  - {name: torn-writes, at: 0s, until: 3s, disk: all, fault: torn, optional: true}
draw:
  nodes: [3, 3, 4, 5, 5]
  membership:
    one_of:
      - {workload.remove-n3.times: 1, workload.demote-n2.times: 1, workload.replace-n1.times: 1,
         workload.enter-joint.times: 1, workload.add-n3.times: 1, workload.add-n2.times: 1,
         workload.add-two.times: 1}
      - {workload.remove-n3.times: 1, workload.demote-n2.times: 1, workload.replace-n1.times: 1,
         workload.enter-joint.times: 1, workload.add-n3.times: 1, workload.add-n2.times: 1,
         workload.add-two.times: 1, assumptions.crashes: stop}
      - {workload.replace-n1.times: 1, workload.enter-joint.times: 1, workload.add-two.times: 1}
      - {workload.remove-n3.times: 1, workload.demote-n2.times: 1, workload.enter-joint.times: 1}
      - {}
      - {parameters.learners: [n2], workload.replace-n1.times: 1}
      - {parameters.voters: [n1, n2], workload.enter-joint.times: 1}
  workload.remove-n3.every: 200ms..480ms
  workload.demote-n2.every: 200ms..480ms
  workload.replace-n1.every: 200ms..480ms
  workload.transfer-to-n1.every: 200ms..480ms
  workload.transfer-to-n3.every: 200ms..480ms
  transfers:
    one_of:
      - {workload.transfer-to-n1.times: 1, workload.transfer-to-n3.times: 1}
      - {workload.transfer-to-n3.times: 1}
      - {}
      - {}
  workload.snapshots.times: [1, 23]
  elections:
    one_of:
      - {}
      - {parameters.pre_vote: false, faults.leader-clock-step.by: -1h}  # leases assume no such jump
      - {parameters.reads: lease}
      - {parameters.reads: lease}
      - {parameters.reads: lease, parameters.pre_vote: false}
      - {parameters.reads: log, parameters.sticky_leader: false}
      # A removed server would now depose every leader (dissertation, 4.2.3), so demote instead.
      - {parameters.pre_vote: false, parameters.sticky_leader: false,
         workload.remove-n3.with.changes: [{learner: n3}],
         workload.replace-n1.with.changes: [{learner: n1}, {learner: n2}, {add: n3}]}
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
  parameters.chunk_timeout: [null, 0s]
  parameters.catch_up_rounds: [10, 0, 1]
  parameters.observe_commits: [false, true]
  bundled_raft_keep_alive:  # this name tells the loader to skip it for your own subclass
    one_of: [{}, {}, {}, {parameters.keep_alive: 300ms}, {parameters.keep_alive: 1h}]
  sessions:
    one_of:
      - {}
      - {parameters.session_lifetime: 0s}
      - {faults.client-links.duplicate: 20%, faults.client-links.duplicate_by: 500ms}
      # An operation fails if its session expires, which `progress` does not allow.
      - {parameters.session_lifetime: 200ms, parameters.session_sweep: 3,
         faults.client-links.duplicate: 20%, faults.client-links.duplicate_by: 500ms,
         checks.service: {finally: {that: "splitbrain.protocols.consensus.raft.invariants:clients_are_served", bound: unknown}}}
      # These clients give up, and believe a server that says that their request had no effect.
      # Abandoned writes make a history hard to check, hence the small search budget.
      - {traffic.client.deadline: 500ms, traffic.client.network-duplicates: false,
         assumptions.duplicates: false, parameters.session_lifetime: 500ms,
         checks.history: {linearizable: {steps: 20000}},
         checks.service: {sequential: {steps: 20000}}}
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
      - {faults.late-messages.reorder: 20%, faults.late-messages.reorder_by: 500ms}
      - {faults.late-messages.link: {random: 1}, faults.late-messages.reorder: 40%,
         faults.late-messages.reorder_by: 400ms}
  faults.client-links.loss: [0%, 0%, 25%]  # clients turn to followers only after a timeout
  faults.clock-step.at: 500ms..2500ms
  faults.clock-step.by: [1ms, 90ms, 2h]
  faults.leader-clock-step.at: 500ms..2500ms
  bundled_off:  # for `--set draw.membership=off`; the lasting faults need the defaults written out
    membership: {workload.leave-joint.times: 1, parameters.learners: [], parameters.voters: null}
  bundled_dealing: {except: []}
  bundled_environments: {except: []}  # list the paths, such as nodes, that none may change
  # The three entries below override the draws above; see scenarios/reading/aimed_cases.py. A seed
  # combines their cases unless one needs what another changes. Temporary faults end by about 3s,
  # which `progress` counts on. `nemesis: null` is for a sequence that other faults would break up.
  bundled_membership_cases:
    every_case:
      needs: {workload.remove-n3.times: 1, workload.demote-n2.times: 1,
              workload.replace-n1.times: 1, workload.enter-joint.times: 1, workload.add-n3.times: 1,
              workload.add-n2.times: 1, workload.add-two.times: 1, parameters.learners: [],
              parameters.voters: null}
      assumptions.crashes: recover
      checks+:
        - finally: {that: "splitbrain.protocols.consensus.raft.invariants:changes_are_complete", bound: unknown}
    one_of:
      # The leader dies just after a promotion. Its successor needs the vote of the new voter, which
      # still takes itself for a learner.
      - case: leader dies after a promotion
        needs: {nodes: 4, parameters.learners: [n3], workload.add-n3.times: 11,
                traffic.pinned: false, assumptions.crashes: recover, checks.recovers.tolerates: auto}
        parameters.catch_up_rounds: 0
        faults+:
          - {at: 0s, until: 1500ms, partition: {from: all, to: n3}, optional: true}
          - {at: 0s, after: {observes: ConfigurationChanged, within: 3s}, crash: trigger,
             optional: true}
      # A server is dead, and each step of a joint change is left to another leader.
      - case: joint change under several leaders
        needs: {nodes: 5, workload.replace-n1.times: 7, workload.add-two.times: 11,
                assumptions.crashes: recover, traffic.pinned: false, checks.recovers.tolerates: auto}
        workload.leave-joint.times: 1
        faults+:
          - {at: 10ms, crash: n4, optional: true}
          - {at: 0s, until: 2800ms, after: {observes: ConfigurationChanged, node: leader},
             repeat: all, for: 250ms, partition: {isolate: trigger}, optional: true}
      # The leader reaches only learners, and then promotes them. They must not form its quorum.
      - case: leader reaches only learners
        needs: {nodes: 5, parameters.learners: [n1, n2], workload.add-two.times: 3}
        workload.add-two.every: 1400ms
        workload.add-two.with.changes: [{learner: n3}, {add: n1}, {add: n2}]
        parameters.check_quorum: false
        faults+:
          - {at: 500ms, every: 650ms, repeat: 3, for: 500ms, partition: [[leader, n1, n2]],
             optional: true}
      # One of two voters is demoted while they are apart, and may have the only log that can win.
      - case: demotion of one of two voters
        needs: {parameters.voters: [n1, n2], workload.demote-n2.times: 5,
                workload.enter-joint.times: 4, workload.add-two.times: 11}
        workload.demote-n2.every: 600ms
        workload.enter-joint.every: 900ms
        workload.transfer-to-n1.with.to: n2
        workload.transfer-to-n1.every: 150ms
        workload.transfer-to-n1.times: 18
        parameters.check_quorum: true
        faults+:
          - {at: 599ms, every: 600ms, repeat: 4, for: 250ms, partition: {isolate: leader},
             optional: true}
      # Two successive leaders each begin a change that only one half of the cluster hears of.
      - case: two concurrent changes
        needs: {nodes: 4, workload.remove-n3.times: 2, workload.demote-n2.times: 60,
                nemesis: null, duration: 9s,
                assumptions.crashes: stop}  # which keeps out the cases with restarts
        workload.remove-n3.node: n1
        workload.remove-n3.every: 610ms
        workload.demote-n2.node: n3
        workload.demote-n2.every: 30ms
        workload.transfer-to-n1.times: 2
        workload.transfer-to-n1.every: 400ms
        workload.transfer-to-n3.times: 1
        parameters.priorities: false
        faults+:
          - {at: 600ms, until: 1200ms, partition: {isolate: n1}, optional: true}
          - {at: 600ms, until: 1200ms, partition: {from: n2, to: n4}, optional: true}
          - {at: 600ms, until: 2200ms, after: {observes: BecameLeader},
             partition: [[n1, n2], [n3, n4]], optional: true}
      - {}
      - {}
      - {}
      - {}
      - {}
      - {}
      - {}
      - {}
      - {}
      # The leader hears only from a learner, for good. It must step down to let the voters elect.
      - case: leader hears only a learner
        needs:
          nodes: 4
          parameters.learners: [n4]
          parameters.pre_vote: true
          parameters.check_quorum: true
          parameters.max_uncommitted: 0
          assumptions.crashes: recover
          traffic.pinned: false
          nemesis: null
          duration: 9s
          checks.leader: one-leader-per-term
          checks.converged:
            finally: {that: "splitbrain.protocols.consensus.raft.invariants:majority_converged", bound: unknown}
        workload.transfer-to-n1.times: 1
        workload.transfer-to-n3.times: 1
        parameters.session_lifetime: 1h
        traffic.client.timeout: 200ms
        faults+:
          - {at: 2s, after: {receives: AppendReply, node: leader},
             partition: {from: [n1, n2, n3], to: trigger}, optional: true}
      - {}
  bundled_lasting_faults:
    # Only with these settings does the bundled class itself owe service; see docs/checkers.md.
    every_case:
      needs: {workload.remove-n3.times: 1, workload.demote-n2.times: 1,
              workload.replace-n1.times: 1, workload.enter-joint.times: 1, workload.add-n3.times: 1,
              workload.add-n2.times: 1, workload.add-two.times: 1, parameters.learners: [],
              parameters.voters: null, assumptions.crashes: recover, traffic.pinned: false,
              checks.recovers.tolerates: auto}
      parameters.session_lifetime: 1h
      parameters.max_uncommitted: 0
      traffic.client.timeout: 200ms
    one_of:
      # The leader dies, and its successor must repair the other logs without it.
      - case: leader dies
        faults+:
          - {at: 1500ms, after: {sends: AppendEntries}, crash: trigger, optional: true}
      # Two of five servers die, so that every quorum needs all the others.
      - case: two of five die
        needs: {nodes: 5}
        faults+:
          - {at: 600ms, crash: {random: 1}, optional: true}
          - {at: 2s, crash: {random: 1}, optional: true}
      # The leader is cut off, but the clients still reach it.
      - case: leader stays cut off
        faults+:
          - {at: 1s, after: {sends: AppendEntries}, partition: {isolate: trigger}, optional: true}
        needs:
          parameters.max_uncommitted: 0
          checks.leader: one-leader-per-term
          checks.converged:
            finally: {that: "splitbrain.protocols.consensus.raft.invariants:majority_converged", bound: unknown}
      # The leader hears nothing, while its heartbeats keep the others from replacing it.
      - case: leader stays deaf
        faults+:
          - {at: 2s, after: {receives: AppendReply, node: leader},
             partition: {from: all, to: trigger}, optional: true}
        needs:
          parameters.pre_vote: true
          parameters.check_quorum: true
          checks.leader: one-leader-per-term
          checks.converged:
            finally: {that: "splitbrain.protocols.consensus.raft.invariants:majority_converged", bound: unknown}
      # Some servers lose the leader, but can still disturb one of its followers.
      - case: lasting bridge
        faults+:
          - {at: 1500ms, partition: {bridge: {role: follower, random: 1}}, optional: true}
        needs:
          parameters.pre_vote: true
          parameters.check_quorum: true
          checks.leader: one-leader-per-term
          checks.converged:
            finally: {that: "splitbrain.protocols.consensus.raft.invariants:majority_converged", bound: unknown}
      # An outage of a hundred election timeouts outlasts a limit on retries, and grows a backoff.
      - case: long outage
        needs: {nodes: 3, duration: 20s, parameters.max_uncommitted: 0}
        faults+:
          - {at: 1s, until: 20s, partition: {isolate: n3}, optional: true}
          - {at: 7500ms, until: 20s, partition: {isolate: all}, optional: true}
      - {}
      - {}
      - {}
      - {}
      - {}
  bundled_aimed_cases:
    one_of:
      # Crashes tear the writes of a term with its vote, and of a snapshot with its log.
      - case: torn writes
        assumptions.crashes: recover
        parameters.snapshot_every: 1
        parameters.trailing: 0
        parameters.chunk: 1000
        parameters.check_quorum: false
        traffic.clients: 6
        traffic.think: 1ms..100ms
        traffic.client.timeout: 500ms
        faults+:
          - {at: 0s, until: 2800ms, after: {sends: VoteReply, skip: 1}, repeat: 2, for: 1ms,
             crash: trigger, escape: 0, optional: true}
          - {at: 1200ms, until: 2800ms, after: {observes: SnapshotTaken}, repeat: 2, for: 1ms,
             crash: trigger, escape: 0, optional: true}
          - {at: 500ms, every: 900ms, repeat: 3, for: 400ms, partition: {isolate: leader},
             optional: true}
          - {at: 900ms, until: 1800ms, after: {receives: InstallSnapshot, skip: 1}, for: 1ms,
             crash: trigger, escape: 0, optional: true}
          - {at: 1800ms, until: 2700ms, after: {receives: InstallSnapshot, skip: 1}, for: 1ms,
             crash: trigger, escape: 0, optional: true}
          - {at: 2700ms, until: 3s, after: {receives: InstallSnapshot, skip: 1}, for: 1ms,
             crash: trigger, escape: 0, optional: true}
      # The sender of a snapshot restarts during the transfer, and later its receiver. That comes
      # last, because a new leader would begin a stuck transfer again.
      - case: restarts during a snapshot's transfer
        assumptions.crashes: recover
        parameters.snapshot_every: 2
        parameters.trailing: 0
        parameters.chunk: 1
        workload.transfer-to-n1.times: 1
        workload.transfer-to-n3.times: 1
        faults+:
          - {at: 500ms, for: 600ms, crash: {role: follower, random: 1}, optional: true}
          - {at: 1100ms, until: 1800ms, after: {receives: SnapshotReply}, for: 100ms,
             crash: trigger, optional: true}
          - {at: 1900ms, for: 900ms, crash: {random: 1}, optional: true}
          - {at: 2800ms, until: 3200ms, after: {receives: InstallSnapshot, skip: 1}, for: 20ms,
             crash: trigger, optional: true}
      # Whole snapshots and clients' requests come again, after the servers have moved on, and after
      # they have restored their sessions from a snapshot.
      - case: late snapshots and requests
        needs: {traffic.client.network-duplicates: true}
        assumptions.crashes: recover
        assumptions.duplicates: true
        traffic.client.deadline: null
        traffic.think: 1ms..60ms
        parameters.snapshot_every: 2
        parameters.trailing: 0
        parameters.chunk: 1000
        parameters.chunk_timeout: 0s
        faults+:
          - {at: 300ms, every: 500ms, repeat: 5, for: 200ms, crash: {role: follower, random: 1},
             optional: true}
          - {at: 0s, until: 2800ms, message: {from: all, to: all}, type: InstallSnapshot,
             does: duplicate, by: 200ms, times: all, optional: true}
          - {at: 0s, until: 2400ms, message: {from: all, to: all}, type: SnapshotReply,
             does: duplicate, by: 500ms, times: all, optional: true}
          - {at: 0s, until: 2200ms, link: {from: [c1, c2], to: all}, both: false, duplicate: 100%,
             duplicate_by: 800ms, optional: true}
          - {at: 1700ms, for: 1ms, crash: all, optional: true}
      # Some clients go on reading from a leader that is cut off, while others write to the next.
      # The servers that granted its lease restart.
      - case: reads from a deposed lease holder
        needs: {parameters.reads: lease, parameters.sticky_leader: true,
                faults.leader-clock-step.by: 1ms, nemesis: null, duration: 9s}
        assumptions.crashes: recover
        nodes: 5  # so that the others can elect a leader, even if some are dead or do not vote
        parameters.voters: null
        parameters.check_quorum: false
        traffic.clients: 6
        traffic.think: 1ms..200ms
        traffic.machine: kv
        traffic.keys: 1
        traffic.mix: {get: 80%, put: 20%}
        faults.client-links.loss: 0%
        faults+:
          - {at: 600ms, every: 800ms, repeat: 3, for: 600ms, partition: {isolate: leader},
             optional: true}
          - {at: 610ms, every: 800ms, repeat: 3, for: 1ms, crash: follower, optional: true}
      # Two disks hang, and then all servers lose power, and with it their pending writes.
      - case: power loss with hanging disks
        needs: {nemesis: null, duration: 9s}
        assumptions.crashes: recover
        nodes: 3
        faults.torn-writes.until: 1ms  # a torn write would save all earlier ones
        faults+:
          - {at: 600ms, every: 700ms, repeat: 4, for: 300ms, disk: leader, fault: slow, delay: 1h,
             optional: true}
          - {at: 600ms, every: 700ms, repeat: 4, for: 300ms, disk: {role: follower, random: 1},
             fault: slow, delay: 1h, optional: true}
          - {at: 850ms, every: 700ms, repeat: 4, for: 50ms, crash: all, optional: true}
      # Clients stay with followers that lag and restart, and that get old read indexes again.
      - case: reads from lagging followers
        needs: {traffic.pinned: true, parameters.forward: true, parameters.voters: null,
                workload.remove-n3.times: 1, workload.replace-n1.times: 1,
                assumptions.crashes: recover}
        parameters.follower_reads: true
        traffic.clients: 4
        traffic.machine: kv
        traffic.keys: 1
        traffic.mix: {get: 60%, put: 40%}
        traffic.think: 1ms..10ms  # an old reply does harm only while a read is waiting
        parameters.max_batch: 256  # slow replication could not keep up with these clients
        parameters.fast_backup: true
        faults+:
          - {at: 0s, until: 2500ms, message: {from: all, to: all}, type: ReadIndexReply,
             does: replay, times: all, optional: true}
          - {at: 0s, until: 2500ms, message: {from: all, to: n2}, type: AppendEntries,
             does: delay, by: 60ms, times: all, optional: true}
          - {at: 400ms, every: 300ms, repeat: 8, for: 1ms, crash: n2, optional: true}
      # A deposed leader has the longest log, of entries that it could not commit, and stands again.
      - case: deposed leader with the longest log
        needs: {workload.remove-n3.times: 1, workload.demote-n2.times: 1,
                workload.replace-n1.times: 1, workload.enter-joint.times: 1,
                parameters.learners: [], parameters.voters: null, nemesis: null, duration: 9s}
        assumptions.crashes: recover
        nodes: 3
        parameters.check_quorum: false
        parameters.max_uncommitted: 0
        workload.transfer-to-n1.times: 1
        workload.transfer-to-n3.times: 1
        faults.client-links.loss: 0%
        traffic.clients: 5
        traffic.think: 1ms..100ms
        traffic.client.timeout: 500ms
        traffic.machine: kv
        traffic.mix: {get: 20%, append: 80%}
        faults+:
          - {at: 500ms, every: 900ms, repeat: 3, for: 400ms, partition: {isolate: leader},
             optional: true}
          - {at: 900ms, every: 900ms, repeat: 3, for: 1ms, crash: all, optional: true}
      # Each new leader is cut off while its first entries are on their way (figure 8).
      - case: figure 8
        faults+:
          - {at: 0s, until: 2500ms, after: {observes: BecameLeader, skip: 1, delay: 15ms},
             repeat: all, for: 300ms, partition: {minority: trigger}, optional: true}
      - {}
      - {}
      - {}
      - {}
nemesis: auto
time_scale: 150ms
checks:
  - replicated-log
  - name: history
    linearizable:
  - name: service
    progress: {from: 100ms}
  - name: leader
    eventual-leader:
  - name: converged
    finally: {that: "splitbrain.protocols.consensus.raft.invariants:members_converged", bound: unknown}
  - always: {that: "splitbrain.protocols.consensus.raft.invariants:leases_are_backed"}
  - recovers: {tolerates: auto}
duration: 5s
ends_early: true
seeds: [1, 2, 3]
