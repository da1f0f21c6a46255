name: hunt-deletes
title: Fuzz Dynamo with sloppy quorums for lost hints and resurrected keys
text: |
  Four keys are written, overwritten and deleted under crashes, pauses, partitions and message loss.
  Fallback nodes store hints for unresponsive replicas (hinted handoff), and tombstones expire after
  20 s. After that, each key is read twice and must reflect its last put or delete.
protocol: dynamo
parameters:
  {n: 3, r: 2, w: 2, quorum: sloppy, fallback_timeout: 20ms, request_timeout: 200ms,
   anti_entropy_interval: 500ms, depth: 2, tombstones: 20s}
nodes: 5
link: {latency: 1ms..10ms}
traffic:
  clients: 4
  machine: kv
  client: {timeout: 300ms, deadline: 300ms, attempts: 1}
  calls:
    - {at: 1s, client: c1, put: [k1, a1]}
    - {at: 1s, client: c2, put: [k2, a2]}
    - {at: 1s, client: c3, put: [k3, a3]}
    - {at: 1s, client: c4, put: [k4, a4]}
    - {at: 3s, client: c1, put: [k1, b1]}
    - {at: 3s, client: c2, put: [k2, b2]}
    - {at: 3500ms, client: c3, delete: k3}
    - {at: 3500ms, client: c4, put: [k4, b4]}
    - {at: 5s, client: c4, put: [k1, c1]}
    - {at: 5s, client: c3, delete: k2}
    - {at: 5500ms, client: c2, put: [k3, c3]}
    - {at: 5500ms, client: c1, put: [k4, c4]}
    - {at: 7s, client: c2, delete: k1}
    - {at: 7s, client: c1, put: [k2, d2]}
    - {at: 7500ms, client: c4, delete: k3}
    - {at: 7500ms, client: c3, delete: k4}
    - {at: 30s, client: c1, get: k1}
    - {at: 30s, client: c2, get: k2}
    - {at: 30s, client: c3, get: k3}
    - {at: 30s, client: c4, get: k4}
    - {at: 31s, client: c1, get: k4}
    - {at: 31s, client: c2, get: k3}
    - {at: 31s, client: c3, get: k2}
    - {at: 31s, client: c4, get: k1}
faults:
  - {at: 0s, until: 8s, link: all, reorder: 80%, reorder_by: 1ms}
nemesis:
  mode: liveness
  kinds: [crash, "crash:escape", pause, "partition:halves", "partition:minority", "link:loss",
          "crash:instant", "link:late-duplicate",
          {kind: crash, for: 1ms..1s, after: [{sends: Stored}, {receives: HandOff}]}]
  intensity: 70%
  budget: 8
  start: 1500ms
  stop: 8s
  max_down: 3
draw:
  nodes: 4..6
  # The final reads need fast links: a sloppy read is stale if fallback nodes respond first.
  faults.0.reorder_by: [1ms, 30ms]
  parameters.depth: 0..3
checks:
  - linearizable
  - finally: {that: "splitbrain.protocols.replication.dynamo:replicas_agree"}
duration: 32s
seeds: [1, 2, 3]
