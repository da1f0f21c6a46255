name: robustirc-2022-04-19
title: RobustIRC 2022 - a leader whose disk hangs keeps sending heartbeats, and is never replaced
text: |
  On 19 April 2022 the storage of a RobustIRC server hung, without any error, and the whole network
  stopped (github.com/hashicorp/raft/issues/503). The server was the Raft leader, and hashicorp/raft
  sends heartbeats apart from replication, so no follower started an election. Here the leader's
  disk hangs at 2 s. It commits nothing from then on, but its keep-alives satisfy the followers, and
  their replies satisfy CheckQuorum. The remedy is to end such heartbeats after a while:
  splitbrain run robustirc-2022-04-19 --set parameters.keep_alive=1s
  Simplifications: a key-value store stands for the chat network, and only writes hang.
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 50ms
  keep_alive: 1h
nodes: 3
link: {latency: 1ms..5ms}
traffic:
  {clients: 2, loop: closed, think: 50ms, machine: kv, keys: 4, from: 1s, until: 7s,
   client: {timeout: 500ms}}
faults:
  - {at: 2s, disk: leader, fault: slow, delay: 1h}
checks:
  - replicated-log
  - linearizable
  - progress: {bound: 4s, from: 1s}
metrics: [elections, operations]
duration: 12s
seeds: [1]
