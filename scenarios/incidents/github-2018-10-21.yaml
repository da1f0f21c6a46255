name: github-2018-10-21
title: GitHub 2018 - a 43-second partition causes a failover and strands writes
text: |
  On 21 October 2018 GitHub's primary data centre on the US East Coast was partitioned for 43
  seconds. The rest of the Raft group that managed the databases failed them over to the West Coast,
  while the East held unreplicated writes (github.blog/2018-10-30-oct21-post-incident-analysis).
  MySQL had acknowledged those writes, and recovery took a day. Here the data itself is in Raft. The
  leader n1 and n2, in the East, are partitioned from n3, n4 and n5. n1 still accepts requests
  (check_quorum is off) but cannot commit them, so they are never acknowledged and are overwritten
  when the partition heals. Simplifications: one group of five, and equal latencies.
protocol: raft
parameters:
  election_timeout: [600ms, 1200ms]
  heartbeat: 150ms
  check_quorum: false
nodes: 5
link: {latency: 30ms..35ms}
traffic:
  {clients: 8, loop: closed, think: 400ms, machine: kv, keys: 8,
   mix: {put: 60%, append: 20%, get: 20%}, from: 3s, until: 58s, client: {timeout: 2s}, bursts: []}
workload:
  - {at: 2500ms, node: leader, invoke: TransferLeadership, with: {to: n1}}
faults:
  - {at: 10s, for: 43s, partition: [[n1, n2], [n3, n4, n5]]}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 60s
seeds: [1]
