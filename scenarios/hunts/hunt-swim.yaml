name: hunt-swim
title: Fuzz SWIM for diverging membership lists and false positives
text: |
  Members join, leave and crash, some permanently. At the end every live member must know exactly
  which members are up. Two runs in three add pauses, partitions and unreliable links. The others
  cut a single link, which indirect probes must mask: no live member may be declared failed, and the
  lists must converge without full-state exchanges.
protocol: swim
parameters: {exchange: 2s, outside: [n2]}
nodes: 6
link: {latency: 5ms..50ms}
workload:
  - {at: 1s, node: n2, invoke: Join}
  - {at: 9s, every: 11s, times: 2, node: n1, invoke: Leave}
  - {at: 12s, node: n2, invoke: Leave}
  - {at: 14s, node: n1, invoke: Join}
  - {at: 18s, node: n2, invoke: Join}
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
    - crash:permanent
    - {kind: "crash:instant", targets: [n1, n2]}
    - {kind: "crash:instant", after: [{sends: Everything}, {observes: Suspect}], escape: true}
  intensity: 70%
  budget: 12
  start: 2s
  stop: 22s
  max_down: 3
  max_permanent: 1
draw:
  nodes: 6..9
  parameters.suspicion: [4, 2, 0]
  parameters.retransmit_multiplier: [4, 2]
  parameters.max_piggyback: [6, 2]
  link.latency: [5ms, 5ms..50ms, 60ms..120ms]
  regime:
    one_of:
      - {}
      - {parameters.indirect_probes: 1}
      - parameters.exchange: 10h
        faults: [{at: 0s, until: 22s, partition: {from: n3, to: n4}}]
        nemesis.kinds: ["crash:permanent", "link:duplicate"]
        checks.1: strong-accuracy
checks:
  - finally: {that: splitbrain.protocols.membership.swim:all_agree}
  - eventual-strong-accuracy: {bound: 40s}
duration: 65s
seeds: [1, 2, 3]
