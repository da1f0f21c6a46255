# A small scenario for each bundled protocol, with the checks that it promises and no faults.
# test_assumptions.py adds `nemesis: auto`. The link's latency is 2ms..10ms unless a scenario says otherwise.

abd:
  protocol: abd
  parameters: {request_timeout: 100ms}
  nodes: 3
  traffic:
    {clients: 3, machine: kv, think: 40ms, keys: 2, mix: {get: 60%, put: 40%}, until: 2s,
     client: {timeout: 500ms, deadline: 500ms, attempts: 1, network-duplicates: true, backoff: {base: 20ms, cap: 1s}}}
  checks: [linearizable, {progress: {bound: 1s}}]
  duration: 3s

anti-entropy:
  protocol: anti-entropy
  parameters: {period: 200ms}
  nodes: 4
  workload:
    - {at: 100ms, every: 300ms, times: 8, node: {random: 1}, invoke: Put, with: {key: x, value: "a{i}"}}
    - {at: 150ms, every: 300ms, times: 8, node: {random: 1}, invoke: Put, with: {key: y, value: "b{i}"}}
    - {at: 1s, node: n1, invoke: Delete, with: {key: y}}
  checks: [{converged: {field: store}}]
  duration: 6s

ben-or:
  protocol: ben-or
  parameters: {ones: [n1, n2], tolerates: 1}
  nodes: 4
  checks: [agreement, {converged: {field: decided}}]
  duration: 5s

bully:
  protocol: bully
  nodes: 4
  checks:
    - eventually-always: {that: splitbrain.protocols.election.leading:the_highest_leads, bound: 4s}
    - eventual-leader: {bound: 4s}
  duration: 10s

causal-broadcast:
  protocol: causal-broadcast
  nodes: 3
  workload: &broadcasts
    - {at: 100ms, every: 100ms, times: 15, node: {random: 1}, invoke: Broadcast, with: {text: "m{i}"}}
  checks: [{reliable-broadcast: {bound: 2s}}, causal-order]
  duration: 4s

chain-replication:
  protocol: {master: chain-master, server: chain-replication}
  nodes: {master: 1, server: 3}
  traffic: &traffic
    {clients: 3, machine: kv, think: 100ms, keys: 2, until: 4s, client: {timeout: 200ms, network-duplicates: true}}
  checks:
    - linearizable
    - progress: {bound: 3s}
    - always: {that: splitbrain.protocols.chain.server:updates_propagate}
  duration: 7s

chandy-lamport:
  protocol: chandy-lamport
  nodes: 3
  workload: [{at: 100ms, every: 150ms, times: 10, node: {random: 1}, invoke: Snapshot}]
  checks: [snapshots, {progress: {bound: 1s}}]
  duration: 3s

chang-roberts:
  protocol: chang-roberts
  nodes: 5
  checks:
    - always: {that: splitbrain.protocols.election.leading:one_leads}
    - always: {that: splitbrain.protocols.election.ring:elects_once}
    - eventually-always: {that: splitbrain.protocols.election.leading:the_highest_leads, bound: 1s}
  duration: 2s

clocks:
  protocol: clocks
  nodes: 3
  checks: [clock-condition]
  duration: 10s

crdt:
  protocol: crdt
  parameters: {kind: set, period: 200ms, send: news}
  nodes: 3
  workload:
    - {at: 100ms, every: 150ms, times: 12, node: {random: 1}, invoke: Add, with: {item: "a{i}"}}
    - {at: 500ms, every: 150ms, times: 6, node: {random: 1}, invoke: Remove, with: {item: "a{i}"}}
  checks: [converged]
  duration: 5s

crdt-operations:
  protocol: crdt-operations
  parameters: {kind: text}
  nodes: 3
  workload:
    - {at: 100ms, every: 150ms, times: 10, node: {random: 1}, invoke: Insert, with: {text: "{i}.", at: 0}}
    - {at: 500ms, every: 300ms, times: 3, node: {random: 1}, invoke: Erase, with: {at: 1, count: 1}}
  checks: [{reliable-broadcast: {bound: 2s}}, causal-order, converged]
  duration: 4s

dynamo:
  protocol: dynamo
  parameters: {anti_entropy_interval: 300ms, depth: 2}
  nodes: 4
  traffic:
    {clients: 3, machine: kv, think: 100ms, keys: 2, mix: {get: 60%, put: 30%, delete: 10%}, until: 3s,
     client: {timeout: 500ms, deadline: 500ms, attempts: 1, network-duplicates: true}}
  checks:
    - linearizable
    - progress: {bound: 1s}
    - finally: {that: splitbrain.protocols.replication.dynamo:replicas_agree}
  duration: 7s

fifo-broadcast:
  protocol: fifo-broadcast
  nodes: 3
  workload: *broadcasts
  checks: [{reliable-broadcast: {bound: 2s}}, fifo-order]
  duration: 4s

flooding:
  protocol: flooding
  nodes: 9
  topology: {grid: {width: 3}}
  workload: *broadcasts
  checks: [{reliable-broadcast: {bound: 1s}}]
  duration: 3s

gossip-heartbeat:
  protocol: gossip-heartbeat
  parameters: {interval: 200ms}
  nodes: 4
  checks: [{eventually-perfect: {bound: 11s}}]
  duration: 30s

heartbeat:
  protocol: heartbeat
  parameters: {detectors: {fixed: {timeout: 3s}}}
  nodes: 3
  checks: [{eventually-perfect: {bound: 12s}}]
  duration: 40s

lifeguard:
  protocol: lifeguard
  parameters: {exchange: 5s}
  nodes: 4
  checks: &membership
    - eventually-perfect: {bound: 60s}
    - finally: {that: splitbrain.protocols.membership.swim:all_agree}
  duration: 80s

local-reads:
  protocol: local-reads
  parameters: {order: total}
  nodes: 3
  traffic:
    {clients: 6, machine: kv, think: 40ms, keys: 1, mix: {get: 80%, put: 20%}, until: 1s,
     client: {timeout: 10s, deadline: 10s, attempts: 1, network-duplicates: true}}
  checks: [sequential, causal, {progress: {bound: 1s}}, {converged: {field: values}}]
  duration: 3s

maelstrom:
  protocol: maelstrom
  parameters: {bin: broadcast.py, topology: line}
  nodes: [n0, n1, n2]
  traffic: {maelstrom: broadcast, rate: 4/s, until: 6s}
  checks: [maelstrom]
  duration: 20s

multi-paxos:
  protocol: multi-paxos
  nodes: 3
  traffic: *traffic
  checks: [replicated-log, linearizable, {progress: {bound: 3s}}]
  duration: 7s

omega:
  protocol: omega
  parameters: {detectors: {fixed: {timeout: 3s}}}
  nodes: 3
  checks:
    - eventually-always: {that: splitbrain.protocols.election.leading:all_follow_one, bound: 12s}
    - eventual-leader: {bound: 12s}
  duration: 40s

paxos:
  protocol: paxos
  parameters: {retry_min: 50ms, retry_max: 200ms}
  nodes: 3
  workload:
    - {at: 100ms, every: 200ms, times: 10, node: {random: 1}, invoke: Propose, with: {value: "a{i}"}}
    - {at: 100ms, node: n1, invoke: Propose, with: {value: b}}
  checks: [agreement, {progress: {bound: 3s}}]
  duration: 6s

paxos-commit:
  protocol: paxos-commit
  nodes: 3
  workload: &transactions
    - {at: 100ms, every: 300ms, times: 12, node: {random: 1}, invoke: Transact,
       with: {read: [n2/x, n3/y], write: {n2/x: "a{i}", n3/y: "a{i}"}}}
  checks: [{atomic-commit: {bound: 30s, may_block: never}}, atomic-transactions]
  duration: 35s

pbft:
  protocol: pbft
  nodes: 4
  traffic:
    {clients: 2, machine: kv, think: 200ms, keys: 2, until: 3s,
     client: {timeout: 300ms, deadline: 20s, network-duplicates: true}}
  checks: [replicated-log, linearizable, {progress: {bound: 8s}}]
  duration: 11s

ping-ack:
  protocol: ping-ack
  nodes: 3
  checks: [{eventually-perfect: {bound: 4s}}]
  duration: 20s

# Liveness depends on which server crashes when, which no assumption expresses.
primary-backup:
  protocol: {view_service: view-service, server: primary-backup}
  nodes: {view_service: 1, server: 3}
  traffic: *traffic
  # Its state is volatile, so it stops for good when the only server with the data crashes.
  checks: [linearizable, {recovers: {bound: "off"}}]
  duration: 5s

primary-backup-liveness:
  protocol: {view_service: view-service, server: primary-backup}
  nodes: {view_service: 1, server: 3}
  assumptions: {crashes: {server: none}}
  traffic: *traffic
  checks: [linearizable, {progress: {bound: 3s}}]
  duration: 7s

raft:
  protocol: raft
  nodes: 3
  traffic: *traffic
  checks: [replicated-log, linearizable, {progress: {bound: 3s}}, {eventual-leader: {bound: 3s}}]
  duration: 7s

ricart-agrawala:
  protocol: ricart-agrawala
  nodes: 3
  workload: &entries
    - {at: 100ms, every: 60ms, times: 25, node: {random: 1}, invoke: Enter}
  checks: [mutual-exclusion, {progress: {bound: 5s}}]
  duration: 7s

ricart-agrawala-safety:
  protocol: ricart-agrawala
  nodes: 3
  assumptions: {crashes: recover, loss: true}
  workload: *entries
  # It never repeats a message, so a lost one blocks a node for good.
  checks: [mutual-exclusion, {recovers: {bound: "off"}}]
  duration: 3s

ring-all-reduce:
  protocol: ring-all-reduce
  nodes: 3
  checks: [{all-reduce: {bound: 2s}}]
  duration: 4s

# With a finite k, a rumor may die out before it reaches every site.
rumor:
  protocol: rumor
  parameters: {mode: push-pull, k: null, period: 200ms}
  nodes: 4
  workload: [{at: 300ms, every: 400ms, times: 4, node: {random: 1}, invoke: Publish, with: {rumor: "r{i}"}}]
  checks: [{delivered-to-all: {bound: 4s}}]
  duration: 6s

single-copy:
  protocol: single-copy
  nodes: 1
  traffic:
    {clients: 3, machine: kv, think: 40ms, keys: 2, mix: {get: 60%, put: 40%}, until: 1s,
     client: {timeout: 200ms, deadline: 200ms, attempts: 1, network-duplicates: true}}
  checks: [linearizable, {progress: {bound: 1s}}]
  duration: 2s

swim:
  protocol: swim
  parameters: {exchange: 5s}
  nodes: 4
  checks: *membership
  duration: 80s

three-phase-commit:
  protocol: three-phase-commit
  nodes: 3
  workload: *transactions
  checks: [{atomic-commit: {bound: 4s, may_block: total-failure}}, atomic-transactions]
  duration: 8s

total-order-broadcast:
  protocol: total-order-broadcast
  nodes: 3
  workload: *broadcasts
  checks: [{reliable-broadcast: {bound: 2s}}, causal-order, total-order]
  duration: 4s

training-cluster:
  protocol: training-cluster
  nodes: 1
  checks: [{training-goodput: {at_least: 0.5}}]
  duration: 2d

training-job:
  protocol: {scheduler: training-scheduler, worker: training-worker}
  nodes: {scheduler: 1, worker: 3}
  parameters:
    {ranks: 2, compute: 300ms, checkpoint_steps: 2, save: 100ms, restart: 200ms, heartbeat: 300ms,
     heartbeat_timeout: 1s, collective_timeout: 2s}
  checks: [all-reduce, {training-goodput: {at_least: 0.05}}]
  duration: 20s

two-phase-commit:
  protocol: two-phase-commit
  nodes: 3
  workload: *transactions
  checks: [{atomic-commit: {bound: 4s}}, atomic-transactions]
  duration: 8s

web-caches:
  protocol: {web: web-server, cache: web-cache, database: web-database}
  parameters: {way: ring, caches: 2}
  nodes: {web: 1, cache: 2, database: 1}
  workload: [{at: 100ms, every: 60ms, times: 20, node: web, invoke: Read, with: {page: "p{i}"}}]
  checks:
    - always: {that: splitbrain.protocols.replication.web_caches:none_made_up}
    - finally: {that: splitbrain.protocols.replication.web_caches:all_in_place}
  duration: 2s
