name: raft-bank
title: Bank transfers on Raft preserve the total despite crashes and partitions
text: |
  Four clients transfer money between eight accounts of 100 each, and read balances and the total.
  The leader crashes, the next leader is isolated, and links drop and duplicate messages. Every
  transfer must take effect atomically and at most once, and the total stays 800 on every server and
  in every response. Retried transfers are deduplicated (dissertation, section 6.3).
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 40ms, machine: bank, keys: 8, balance: 100, amount: 30,
   from: 1s, until: 11s, client: {timeout: 500ms}}
faults:
  - {at: 2s, for: 8s, link: all, loss: 5%, duplicate: 5%}
  - {at: 3s, for: 2s, crash: leader}
  - {at: 6s, for: 3s, partition: {isolate: leader}}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 12s
seeds: [1]
