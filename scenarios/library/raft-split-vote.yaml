name: raft-split-vote
title: A narrow election timeout range causes repeated split votes in Raft
text: |
  All election timeouts lie within a 15 ms range and messages take 10 to 15 ms, so servers become
  candidates together and vote for themselves (section 5.2; dissertation, section 9.2). After each
  leader crash, it takes several terms to elect a new one. With
  --set 'parameters.election_timeout=[150ms, 300ms]' most elections succeed at the first attempt.
protocol: raft
parameters:
  election_timeout: [150ms, 165ms]
  heartbeat: 75ms
  pre_vote: false
nodes: 5
link: {latency: 10ms..15ms}
traffic:
  {clients: 2, loop: closed, think: 100ms, machine: kv, keys: 3, from: 1s, until: 24s,
   client: {timeout: 500ms}}
faults:
  - {at: 6s, for: 3s, crash: leader}
  - {at: 14s, for: 3s, crash: leader}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 25s
seeds: [1]
