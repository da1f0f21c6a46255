title: The holder of a lock pauses, and outlives its lease
text: |
  c1 pauses between loading the counter and saving it. Its lease of 1 s expires, and c2 takes over.
  With `--set traffic.machine=fencing:Fenced`, the counter rejects the late save of c1.
protocol: raft
nodes: 3
traffic:
  {clients: 2, think: 100ms, from: 1s, machine: "fencing:Unfenced", workload: "fencing:Increments",
   keys: 10, client: {timeout: 500ms}}
faults:
  - {at: 1250ms, for: 2s, pause: c1}
checks: ["fencing:no_lost_increment"]
duration: 5s
