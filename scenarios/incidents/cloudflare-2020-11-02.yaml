name: cloudflare-2020-11-02
title: Cloudflare 2020 - a partial partition causes repeated etcd elections
text: |
  On 2 November 2020 a switch at Cloudflare partially failed: one of three etcd members could not
  reach the leader, while both could reach the third (Lianza, Snook, "A Byzantine failure in the
  real world", blog.cloudflare.com/a-byzantine-failure-in-the-real-world). Here the link between the
  leader n1 and n3 fails from 3 s to 13 s. n3 starts an election, and its higher term deposes n1 by
  way of n2. This repeats until n2, which reaches both, wins. Writes stall each time, but nothing is
  lost. Simplifications: there are no databases behind the three servers, and the real outage lasted
  hours. With pre_vote and sticky_leader, n2 keeps following n1.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  pre_vote: false
  sticky_leader: false
nodes: 3
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 100ms, machine: kv, keys: 4, from: 1s, until: 15s,
   client: {timeout: 500ms}}
workload:
  - {at: 2s, node: leader, invoke: TransferLeadership, with: {to: n1}}
faults:
  - {at: 3s, for: 10s, link: {between: [n1, n3]}, loss: 100%}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 16s
seeds: [1]
