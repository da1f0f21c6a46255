name: raft-lock
title: A lock service on Raft rejects stale fencing tokens
text: |
  Five clients compete for two locks. Each acquisition returns a fencing token larger than all
  earlier ones (the sequencer in Burrows, "The Chubby Lock Service", OSDI 2006, section 2.4).
  Occasionally a client reuses the token of a lock that it already released, as if after a long
  pause, and is rejected even if another client holds the lock. One leader crashes and another is
  isolated; tokens keep increasing across leaders.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 5, loop: closed, think: 30ms, machine: lock, keys: 2,
   mix: {acquire: 80%, holder: 10%, stale: 10%}, from: 1s, until: 11s, client: {timeout: 500ms}}
faults:
  - {at: 3s, for: 2s, crash: leader}
  - {at: 6s, for: 3s, partition: {isolate: leader}}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 12s
seeds: [1]
