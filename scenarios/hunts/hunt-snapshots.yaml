name: hunt-snapshots
title: Fuzz Raft across its options, with frequent snapshots
text: |
  Raft's general fuzzing scenario. Each seed draws the cluster size, the workload and the options
  for elections, replication, reads and snapshots. Snapshots are frequent, so lagging followers
  often need one. The nemesis injects restarts, pauses, partitions, link faults and permanent
  crashes of a minority, some just after a vote, an election or a snapshot. Raft's invariants must
  hold, the history must be linearizable, every operation must succeed, and the survivors must end
  in the same state.
protocol: raft
parameters:
  election_timeout: [100ms, 200ms]
  heartbeat: 40ms
  check_quorum: false
  snapshot_every: 5
  follower_reads: true
  clock_drift_ppm: 0
  chunk_timeout: 0s  # many copies of a snapshot, some of which arrive late
nodes: 3
link: {latency: 2ms..20ms, duplicate: 20%, reorder: {probability: 15%, extra: 30ms..200ms}}
client_link: 1ms  # the load is tuned to quick clients
traffic:
  {clients: 4, loop: closed, think: 20ms, machine: kv, keys: 2, from: 100ms, until: 3200ms,
   client: {timeout: 60ms, backoff: {cap: 100ms}}}
faults:
  - {at: 0s, until: 3s, link: all, loss: 3%}
draw:
  size:
    one_of: [{}, {nodes: 4}, {nodes: 5, nemesis.max_permanent: 2}]
  parameters.election_timeout: [[100ms, 200ms], [100ms, 130ms]]
  parameters.pre_vote: [true, false]
  parameters.check_quorum: [false, true]
  parameters.fast_backup: [true, false]
  parameters.pipeline: [true, false]
  parameters.window: [1024, 4]
  parameters.max_batch: [256, 3]
  parameters.batch: [0ms, 5ms]
  parameters.forward: [false, true]
  parameters.follower_reads: [false, true]
  parameters.snapshot_every: [20, 5, 2]
  parameters.trailing: [0, 0, 3]
  parameters.chunk: [1000, 1]
  reads:
    one_of:
      - {}
      - {parameters.sticky_leader: false}
      - {parameters.reads: log, parameters.sticky_leader: false}
      - {parameters.reads: lease}
  faults.0.loss: 2%..25%
  traffic.clients: 2..4
  traffic.machine: [kv, kv, bank, lock]
nemesis:
  mode: liveness
  kinds:
    - crash
    - crash:instant
    - crash:permanent
    - {kind: pause, for: 50ms..500ms}
    - {kind: partition, for: 100ms..800ms}
    - link:loss
    - {kind: "link:late-duplicate", by: 200ms..2s}
    - {kind: "crash:instant", after: [{sends: VoteReply}, {sends: AppendReply}]}
    - {kind: "crash:instant", after: [{observes: SnapshotTaken}, {receives: InstallSnapshot}]}
    - {kind: "crash:escape", after: [{sends: AppendEntries}, {sends: Response}], for: 1ms..300ms}
    - {kind: "partition:isolate", after: [{observes: BecameLeader}, {sends: Response}],
       for: 100ms..600ms}
  intensity: 90%
  budget: 20
  start: 0s
  stop: 3s
  max_down: 3
  max_permanent: 1
checks:
  - replicated-log
  - linearizable
  - progress: {from: 100ms}
  - converged: {field: machine}
duration: 8200ms
seeds: [1, 2, 3]
