name: raft-vote-only-once-per-term
title: "A run that needs the rule “Vote only once per term”"
protocol: raft
parameters:
  election_timeout: [900ms, 1200ms]
  heartbeat: 150ms
  pre_vote: false
  check_quorum: false
  sticky_leader: false
  noop: false
nodes: 3
link: {latency: 40ms}
traffic:
  clients: 3
  pinned: true
  operations: 0
  client: {timeout: 300ms, attempts: 1}
checks: [one-leader-per-term]
duration: 3m
faults:
- at: 20ms
  until: 900ms
  partition: {from: n1, to: n2}
- at: 20ms
  until: 900ms
  partition: {from: n2, to: n1}
- {at: 80ms, fire: n1, type: ElectionTimeout}
- {at: 180ms, fire: n2, type: ElectionTimeout}
seeds: [1]
release: '0.8'
mistake: votes-twice
