name: hunt-new-leader-reads
title: A new Raft leader receives reads before it knows the commit index
text: |
  The leader crashes six times while clients read and write. A new leader holds its predecessor's
  last committed entries, but cannot know that they are committed until it commits an entry of its
  own term (sections 5.4.2 and 8). No-op entries are off, so the first read finds no such entry.
  Targets leaders that serve reads too early.
protocol: raft
parameters:
  election_timeout: [100ms, 200ms]
  heartbeat: 60ms
  noop: false
  reads: index
nodes: 3
link: {latency: 1ms..10ms}
traffic:
  {clients: 8, loop: closed, think: 30ms, machine: kv, keys: 2, mix: {get: 60%, put: 40%},
   from: 500ms, until: 8s, client: {timeout: 200ms, deadline: 1s}}
faults:
  - {at: 1s, for: 500ms, crash: leader}
  - {at: 2s, for: 500ms, crash: leader}
  - {at: 3s, for: 500ms, crash: leader}
  - {at: 4s, for: 500ms, crash: leader}
  - {at: 5s, for: 500ms, crash: leader}
  - {at: 6s, for: 500ms, crash: leader}
checks:
  - replicated-log
  - linearizable
duration: 8500ms
seeds: [1, 2, 3]
