name: hunt-lifeguard
title: Fuzz Lifeguard for slow failure detection after faults end
text: |
  Members suffer crashes, some permanent, instant restarts, pauses, partitions and unreliable links.
  Their health scores must then recover: when n1 crashes at 70 s, the survivors must detect it
  within 20 s, or within 40 s where gossip may miss one of them. At the end, every live member must
  know exactly which members are up.
protocol: lifeguard
parameters: {exchange: 5s}
nodes: 8
link: {latency: 5ms..50ms}
faults:
  - {at: 70s, crash: n1}
nemesis:
  mode: liveness
  kinds:
    - crash
    - crash:instant
    - pause
    - partition
    - link:loss
    - link:delay
    - link:reorder
    - link:late-duplicate
    - {kind: "crash:permanent", targets: [n2]}
    - {kind: pause, after: [{receives: PingRequest}, {receives: Nack}]}
  intensity: 70%
  budget: 10
  start: 2s
  stop: 20s
draw:
  parameters.indirect_probes: [3, 1]
  parameters.confirmations: [3, 1, 0]
  parameters.max_awareness: [8, 4]
  gossip:
    one_of:
      - {parameters.retransmit_multiplier: 8}
      # At the default, gossip may miss a member: two rounds of probes and a full suspicion.
      - {checks.0.eventually-perfect.bound: 40s, duration: 112s}
      - {nodes: 4, checks.0.eventually-perfect.bound: 11s}  # too few members to confirm
checks:
  - eventually-perfect: {bound: 20s}
  - finally: {that: splitbrain.protocols.membership.swim:all_agree}
duration: 92s
seeds: [1, 2, 3]
