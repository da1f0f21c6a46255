name: hunt-late-transfer
title: A Raft leader's TimeoutNow arrives after the transfer has timed out
text: |
  n1 starts a leadership transfer to n3, but its TimeoutNow is delayed until n1 has given up. n3 then
  wins an election that overrides the followers' promise not to vote, and n1 does not hear of it.
  Targets leaders that trust a lease after having sent TimeoutNow.
protocol: raft
parameters: {election_timeout: [200ms, 400ms], reads: lease, clock_drift_ppm: 100}
nodes: 3
link: {latency: 2ms..4ms}
traffic:
  {clients: 2, loop: closed, think: 100ms, machine: kv, keys: 1, mix: {get: 50%, put: 50%},
   from: 2s, until: 3500ms, client: {timeout: 100ms}}
workload:
  - {at: 800ms, node: leader, invoke: TransferLeadership, with: {to: n1}}
  - {at: 1s, node: n1, invoke: TransferLeadership, with: {to: n3}}
faults:
  - {at: 900ms, message: {from: n1, to: n3}, does: delay, by: 800ms, type: TimeoutNow}
  - {at: 1750ms, until: 3s, partition: {from: [n2, n3], to: n1}}
checks:
  - replicated-log
  - linearizable
duration: 4s
seeds: [1, 2, 3]
