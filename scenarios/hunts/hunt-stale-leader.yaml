name: hunt-stale-leader
title: A deposed Raft leader keeps sending heartbeats after the new leader crashes
text: |
  The leader n1 is isolated, and leadership passes to n5. The partition then becomes asymmetric: n1
  can send but not receive, so it keeps sending heartbeats for its old term. When n5 crashes,
  servers that reset their election timers on those heartbeats never start an election; correct
  servers elect a new leader. The targeted bug breaks liveness, not safety.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  check_quorum: false
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 3, loop: closed, think: 100ms, machine: kv, keys: 2, from: 500ms, until: 9s,
   client: {deadline: 2s, timeout: 500ms}}
workload:
  - {at: 1s, node: leader, invoke: TransferLeadership, with: {to: n1}}
  - {at: 2600ms, node: n2, invoke: TransferLeadership, with: {to: n5}}
  - {at: 2600ms, node: n3, invoke: TransferLeadership, with: {to: n5}}
  - {at: 2600ms, node: n4, invoke: TransferLeadership, with: {to: n5}}
faults:
  - {at: 2s, until: 3s, partition: {isolate: n1}}
  - {at: 3900ms, crash: n5}
  - {at: 3s, until: 10s, link: {from: [n2, n3, n4, n5], to: n1}, loss: 100%, both: false}
checks:
  - replicated-log
  - linearizable
  - progress: {bound: 3s, from: 5s}
duration: 10s
seeds: [1, 2, 3]
