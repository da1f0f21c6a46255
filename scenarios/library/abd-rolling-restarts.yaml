name: abd-rolling-restarts
title: Three ABD replicas on slow, lossy links restart in turn
text: |
  Links take 1 to 50 ms and drop 10% of messages, so a write may reach one replica long before the
  others. A read writes its result back to a majority before returning (Attiya, Bar-Noy, Dolev
  1995); otherwise a later read could return an older value: --mistake reads-without-writing-back.
  Each server restarts once and recovers its data from disk. With volatile data, two restarts could
  lose a write: --mistake copies-not-durable.
protocol: abd
parameters: {request_timeout: 400ms}
nodes: 3
link: {latency: 1ms..50ms, loss: 10%}
traffic:
  {clients: 6, loop: closed, think: 5ms, machine: kv, keys: 6, mix: {get: 80%, put: 20%},
   client: {timeout: 600ms, deadline: 600ms, attempts: 1, backoff: {base: 20ms, cap: 1s}},
   from: 1s, until: 19s}
faults:
  - {at: 5s, for: 300ms, crash: n1}
  - {at: 6s, for: 300ms, crash: n2}
  - {at: 7s, for: 300ms, crash: n3}
checks:
  - linearizable
metrics: [operations]
duration: 20s
seeds: [1]
