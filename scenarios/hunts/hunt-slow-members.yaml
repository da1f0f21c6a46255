name: hunt-slow-members
title: Fuzz Lifeguard for false positives caused by a slow member
text: |
  Twice, a random member receives nothing for eight seconds, while its timers keep running and its
  suspicions reach the others (the second time, these may be held too). Links also lose, delay,
  duplicate and reorder messages. The slow member may be declared failed, but no healthy member may
  (Dadgar et al. 2018). Finally a member crashes, which all others must detect.
protocol: lifeguard
nodes: 8
link: {latency: 5ms..50ms}
faults:
  - {at: 5s, for: 8s, hold: {from: all, to: {random: 1}}, both: false}
  - {at: 25s, for: 8s, hold: {from: all, to: {random: 1}}, both: false}
  - {at: 50s, crash: {random: 1}}
nemesis:
  mode: liveness
  kinds: ['link:loss', 'link:delay', 'link:duplicate', 'link:reorder']
  intensity: 30%
  budget: 6
  start: 2s
  stop: 30s
  heal_at: 35s
draw:
  faults.1.both: [false, true]
  gossip:
    one_of:
      - {parameters.retransmit_multiplier: 8}
      # At the default, gossip may miss a member: two rounds of probes and a full suspicion.
      - {checks.1.strong-completeness.bound: 40s, duration: 92s}
checks:
  - always: {that: splitbrain.protocols.membership.lifeguard:only_the_unwell_fail}
  - strong-completeness: {bound: 20s}
duration: 72s
seeds: [1, 2, 3]
