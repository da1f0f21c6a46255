name: raft-rolling-upgrade
title: A rolling upgrade enables Raft's PreVote under load
text: |
  An isolated server rejoins with a higher term and deposes a healthy leader, as n5 does at 3.5 s.
  PreVote prevents this if every server uses it (dissertation, section 9.6). Each server in turn is
  restarted with PreVote, taking half a second, so old and new settings coexist for a while. When n5
  is isolated again at 15 s, it does not raise its term, and the leader stays.
protocol: raft
parameters:
  election_timeout: 150ms..300ms
  heartbeat: 50ms
  pre_vote: false
  sticky_leader: false
  check_quorum: false
nodes: 5
link: {latency: 1ms..5ms}
traffic:
  {clients: 4, loop: closed, think: 30ms, machine: kv, keys: 4, from: 1s, until: 18s,
   client: {timeout: 500ms}}
faults:
  - {at: 2s, until: 3500ms, partition: {isolate: n5}}
  - {at: 5s, for: 500ms, restart: n1, parameters: {pre_vote: true}}
  - {at: 7s, for: 500ms, restart: n2, parameters: {pre_vote: true}}
  - {at: 9s, for: 500ms, restart: n3, parameters: {pre_vote: true}}
  - {at: 11s, for: 500ms, restart: n4, parameters: {pre_vote: true}}
  - {at: 13s, for: 500ms, restart: n5, parameters: {pre_vote: true}}
  - {at: 15s, until: 16500ms, partition: {isolate: n5}}
checks:
  - replicated-log
  - linearizable
metrics: [elections, operations]
duration: 19s
seeds: [1]
