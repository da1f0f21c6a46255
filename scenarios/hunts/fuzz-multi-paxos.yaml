name: fuzz-multi-paxos
title: Fuzz Multi-Paxos with all its options
text: |
  Each seed draws the cluster size, both quorum sizes, the timeouts, the clients, disk latency and
  clock drift. Only one value may be chosen for each slot, no acceptor may vote above its promise,
  the history must be linearizable, every operation must succeed, and the servers must end with one
  leader and equal state machines. Some seeds aim at stale reads around a change of leader.
protocol: multi-paxos
parameters: {election_timeout: [100ms, 200ms], heartbeat: 40ms}
nodes: 3
link: {latency: 2ms..12ms}
traffic:
  {clients: 3, loop: closed, think: 30ms, machine: kv, keys: 2, from: 100ms, until: 3s,
   client: {timeout: 100ms, deadline: null, backoff: {cap: 100ms, base: 20ms}}}
draw:
  quorums:
    one_of:
      - {}
      - {nodes: 4}
      - {nodes: 5}
      - {nodes: 5}
      - {nodes: 5, assumptions: {crashes: stop}}
      - {parameters.phase_1: 3, parameters.phase_2: 1}
      - {parameters.phase_1: 1, parameters.phase_2: 3}
      - {nodes: 4, parameters.phase_1: 2, parameters.phase_2: 3}
      - {nodes: 4, parameters.phase_1: 3, parameters.phase_2: 2}
      - {nodes: 5, parameters.phase_1: 4, parameters.phase_2: 2}
  parameters.election_timeout: [[100ms, 200ms], [100ms, 130ms]]
  parameters.heartbeat: [40ms, 25ms]
  traffic.clients: 2..5
  traffic.think: [1ms..60ms, 1ms..200ms]
  traffic.client.timeout: [200ms, 60ms]
  commands:
    one_of:
      - {}
      - {traffic.keys: 1, traffic.mix: {get: 50%, append: 50%}}
      - {traffic.machine: bank}
      - {traffic.machine: lock}
  link.latency: [2ms..12ms, 1ms..3ms, 1ms..25ms]
  disk: [null, null, {sync: 1ms..4ms}]
  clocks: [null, {n1: {ppm: -20000}, n2: {ppm: 20000, offset: 5s}}]
  faults:
    - []
    - [{at: 0s, until: 2500ms, link: all, reorder: 20%, reorder_by: 500ms, optional: true}]
    - [{at: 0s, until: 2500ms, link: all, loss: 25%, optional: true}]
    - [{at: 0s, until: 2500ms, link: [c1, c2], duplicate: 20%, duplicate_by: 500ms, optional: true}]
  bundled_dealing: {except: []}  # consecutive seeds try every value of each entry
  bundled_environments: {except: []}  # list the paths, such as nodes, that none may change
  bundled_aimed_cases:  # applied last; scenarios/reading/aimed_cases.py explains them
    one_of:
      - {}
      - {}
      # Leaders are replaced while their clients, which share one key, can still reach them.
      - case: reads from a replaced leader
        faults+:
          - {at: 500ms, every: 500ms, repeat: 4, for: 350ms, partition: {isolate: leader},
             optional: true}
        needs: {traffic.machine: kv}
        traffic.keys: 1
        traffic.mix: {get: 85%, put: 15%}
        traffic.clients: 6
        traffic.think: 1ms..60ms
        traffic.client.timeout: 60ms
      # A leader fails just after it has answered, so its successor must first recover that slot.
      - case: leader fails after an answer
        faults+:
          - {at: 500ms, until: 2500ms, after: {sends: Response, skip: 10}, repeat: 5, for: 200ms,
             crash: trigger, optional: true}
        needs: {traffic.machine: kv}
        traffic.keys: 1
        traffic.mix: {get: 50%, put: 50%}
        traffic.clients: 5
        traffic.client.timeout: 80ms
        traffic.client.backoff.cap: 20ms
        link.latency: 10ms..20ms
nemesis: auto
time_scale: 150ms
checks:
  - replicated-log
  - always: {that: "splitbrain.protocols.consensus.multi_paxos:votes_match_ballots"}
  - linearizable
  - progress: {from: 100ms}
  - eventual-leader
  - converged: {field: machine, bound: unknown}
  - recovers: {may_refuse: []}  # a subclass must serve each type of operation
duration: 5s
ends_early: true
seeds: [1, 2, 3]
