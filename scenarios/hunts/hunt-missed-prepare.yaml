name: hunt-missed-prepare
title: A Multi-Paxos acceptor first hears of a ballot in an Accept
text: |
  n3 misses the Prepare of n1 and its first heartbeat, and then receives an Accept. Accepting a ballot
  must raise the promise too, or an older ballot could later replace the vote. Targets acceptors that
  raise their promise only in phase 1.
protocol: multi-paxos
parameters: {election_timeout: [2s, 3s], heartbeat: 450ms}
node_parameters: {n1: {election_timeout: [500ms, 500ms]}}
nodes: 3
link: {latency: 2ms..4ms}
traffic:
  clients: 1
  machine: kv
  calls:
    - {at: 800ms, client: c1, put: [k1, v1]}
    - {at: 1200ms, client: c1, get: k1}
faults:
  - {at: 400ms, until: 700ms, partition: {from: n1, to: n3}}
checks:
  - replicated-log
  - linearizable
  - always: {that: splitbrain.protocols.consensus.multi_paxos:votes_match_ballots}
duration: 1500ms
seeds: [1, 2, 3]
