name: hunt-abd
title: Fuzz ABD registers for stale reads
text: |
  Clients read and write registers replicated on three to five servers. The nemesis injects crashes
  (instant, permanent, and partway through a step's sends), pauses, partitions, slow disks, and
  message loss, delay, duplication and reordering. The history must be linearizable, and operations
  must succeed once the faults have healed.
protocol: abd
parameters: {request_timeout: 100ms}
nodes: 3
link: {latency: 1ms..5ms, duplicate: 2%}
client_link: 1ms  # the load is tuned to quick clients
traffic:
  {clients: 4, loop: closed, think: 10ms, machine: kv, keys: 2, mix: {get: 70%, put: 30%},
   client: {timeout: 200ms, deadline: 200ms, attempts: 1, backoff: {base: 20ms, cap: 1s}},
   from: 100ms, until: 3s}
faults:
  - {at: 0s, until: 2s, link: all, loss: 2%, reorder: 20%, reorder_by: 50ms}
nemesis:
  mode: liveness
  kinds: [crash, "crash:escape", "crash:instant", "crash:permanent", pause, "partition:halves",
          "partition:one_way", "link:loss", "link:delay", "link:duplicate", "link:reorder",
          "disk:slow", {kind: "link:late-duplicate", by: 100ms..1s},
          {kind: "crash:escape", for: 1ms..50ms, after: [{sends: Record}, {sends: AckRecord}]}]
  intensity: 60%
  budget: 8
  start: 200ms
  stop: 2s
  max_down: 2
  max_permanent: 1
draw:
  nodes: [3, 3, 4, 5]
  traffic.clients: 3..5
  traffic.keys: 1..2
  faults.0.loss: [2%, 10%]
checks:
  - linearizable
  - progress: {from: 2800ms}
duration: 3200ms
seeds: [1, 2, 3]
