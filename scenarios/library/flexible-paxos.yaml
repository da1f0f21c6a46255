name: flexible-paxos
title: Flexible Paxos commits with two of five servers as long as the leader survives
text: |
  The phase 1 quorum is four of five servers, and the phase 2 quorum is two, including the leader.
  These always intersect, which is all that Paxos needs. Three servers crash at 3 s without
  affecting clients. With majority quorums, clients would wait for three seconds:
  --set parameters={}. The cost is that no new leader can be elected until four servers are up.
protocol: multi-paxos
parameters: {phase_1: 4, phase_2: 2}
nodes: 5
node_parameters:
  n1: {election_timeout: [50ms, 100ms]}  # times out first, so it becomes leader
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 4, from: 1s, until: 9s,
   client: {timeout: 500ms, deadline: 5s, backoff: {base: 20ms, cap: 1s}}}
faults:
  - {at: 3s, for: 3s, crash: [n3, n4, n5]}
checks:
  - replicated-log
  - linearizable
  - progress: {from: 1s}
metrics: [elections, operations]
duration: 10s
seeds: [1]
