name: hunt-multi-paxos
title: Fuzz Multi-Paxos with competing leaders and flexible quorums
text: |
  Each seed draws the cluster size, both quorum sizes, the timeouts and the workload. Timeouts are
  short and links slow, so ballots often compete. The nemesis injects restarts, pauses, partitions,
  link faults and as many permanent crashes as the quorums tolerate, some just after a promise, a
  vote or an election. Only one value may be chosen for each log slot, the history must be
  linearizable, every operation must succeed, and the survivors must end in the same state.
protocol: multi-paxos
parameters: {election_timeout: [80ms, 160ms], heartbeat: 25ms}
nodes: 5
link: {latency: 5ms..25ms, duplicate: 10%}
client_link: 1ms  # the load is tuned to quick clients
traffic:
  {clients: 3, loop: closed, think: 20ms, machine: kv, keys: 2, from: 100ms, until: 2700ms,
   client: {timeout: 100ms, backoff: {cap: 50ms, base: 20ms}, deadline: 5s}}
faults:
  - {at: 0s, until: 2500ms, link: all, loss: 2%}
draw:
  parameters.election_timeout: [[80ms, 160ms], [60ms, 100ms]]
  parameters.heartbeat: 25ms..45ms
  faults.0.loss: 2%..40%
  traffic.clients: 2..6
  traffic.machine: [kv, kv, bank, lock]
  quorums:
    one_of:
      - {nodes: 3}
      - {nodes: 4}
      - {nemesis.max_permanent: 2}
      - {nodes: 3, parameters.phase_1: 3, parameters.phase_2: 1, nemesis.max_permanent: 0}
      - {nodes: 4, parameters.phase_1: 2, parameters.phase_2: 3}
      - {parameters.phase_1: 4, parameters.phase_2: 2}
nemesis:
  mode: liveness
  kinds:
    - crash
    - crash:instant
    - crash:permanent
    - {kind: pause, for: 50ms..400ms}
    - {kind: partition, for: 100ms..600ms}
    - link:loss
    - link:reorder
    - {kind: "link:late-duplicate", by: 200ms..2s}
    - {kind: "crash:instant", after: [{sends: Promise}, {sends: Accepted}]}
    - {kind: "crash:escape", after: [{sends: Accept}, {sends: Response}], for: 1ms..300ms}
    - {kind: "partition:isolate", after: [{observes: BecameLeader}, {sends: Response}],
       for: 100ms..400ms}
  intensity: 90%
  budget: 24
  start: 0s
  stop: 2500ms
  max_down: 3
  max_permanent: 1
checks:
  - replicated-log
  - linearizable
  - progress: {from: 100ms}
  - converged: {field: machine}
duration: 6200ms
seeds: [1, 2, 3]
