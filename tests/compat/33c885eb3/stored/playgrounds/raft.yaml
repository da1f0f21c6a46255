name: raft-playground
title: "Five Raft servers elect a leader, which replicates a log"
protocol: raft
parameters:
  election_timeout: [150ms, 300ms]
  heartbeat: 70ms
  pre_vote: false
  check_quorum: false
nodes: 5
link: {latency: 20ms..25ms}
traffic:
  clients: 5
  pinned: true
  operations: 0
  client: {timeout: 150ms, attempts: 1}
  also:
  - at: 400ms
    client: c4
    put: [x, 1]
checks: [replicated-log]
duration: 800ms
faults: []
seeds: [1]
release: '2.0'
