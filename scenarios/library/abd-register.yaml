name: abd-register
title: ABD keeps a register linearizable without consensus while two of five servers fail
text: |
  Clients put and get at any of five replicas. A write queries a majority for the latest tag, then
  stores a higher tag at a majority. A read writes its result back to a majority before returning,
  so that no later read finds an older value (Attiya, Bar-Noy, Dolev 1995). There is no leader to
  fail. Messages are not retransmitted: an operation that loses too many has an unknown outcome.
protocol: abd
parameters: {request_timeout: 200ms}
nodes: 5
link: {latency: 1ms..20ms, loss: 1%}
traffic:
  {clients: 5, loop: closed, think: 20ms, machine: kv, keys: 2, mix: {get: 60%, put: 40%},
   client: {timeout: 300ms, deadline: 300ms, attempts: 1, backoff: {base: 20ms, cap: 1s}},
   from: 1s, until: 11s}
faults:
  - {at: 3s, for: 2s, crash: n2}
  - {at: 4s, for: 2s, crash: n4}
  - {at: 8s, for: 2s, partition: [[n1, n5], [n2, n3, n4]]}
checks:
  - linearizable
metrics: [operations]
duration: 12s
seeds: [1]
