name: hunt-old-votes
title: Raft elections time out before their votes arrive
text: |
  A round trip takes about as long as an election timeout, so candidates restart repeatedly and
  often receive votes from an earlier election. No faults are injected. Targets servers that count
  votes granted in another term or for another request. The warning about this timing is expected.
protocol: raft
parameters:
  election_timeout: [30ms, 90ms]
  heartbeat: 12ms
  pre_vote: false
  sticky_leader: false
  check_quorum: false
nodes: 5
link: {latency: 5ms..45ms}
traffic:
  {clients: 2, loop: closed, think: 50ms, machine: kv, keys: 2, from: 500ms, until: 8s,
   client: {timeout: 300ms}}
checks:
  - replicated-log
  - linearizable
duration: 9s
seeds: [1, 2, 3]
