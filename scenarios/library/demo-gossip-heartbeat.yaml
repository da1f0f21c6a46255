name: demo-gossip-heartbeat
title: Detect failures by gossiping heartbeat counters
text: |
  Once a second, each member sends its table of heartbeat counters to one random member. A member
  whose counter stands still for the timeout is suspected, and after as long again it is forgotten.
  The default timeout follows the number of members, and is about 25 s for ten.
protocol: gossip-heartbeat
parameters:
  interval: 1s
  mode: push  # with push-pull, the receiver answers with its own table
  fanout: 1
  # detectors: {fixed: {timeout: 10s}, cassandra: {}}  # instead of the default timeout
  # With the next line, members forget n3 as soon as they suspect it, and some "trust n3 again".
  # The check still holds if they suspect it again; see gossip-ghost-member.
  # cleanup: 0s
nodes: 10  # named n1, n2, ...
link: {latency: 10ms..50ms}  # for a lossy network, add loss: 10% and write checks: auto
faults:
  - {at: 10s, for: 35s, partition: {minority: n1}}  # one shorter than the timeout goes unnoticed
  - {at: 60s, crash: n3}  # completeness needs a node that stays down; with for: 5s, it restarts
checks:
  - eventually-perfect
duration: 130s
