name: hunt-coins
title: Fuzz Ben-Or's randomized consensus under crashes and recoveries
text: |
  Each seed draws the cluster size, the tolerance f and the inputs. The nemesis restarts and pauses
  servers and crashes up to f permanently, some partway through a broadcast. It delays, duplicates,
  holds and reorders messages, but none between live servers is lost. All survivors must eventually
  decide the same value.
protocol: ben-or
parameters: {ones: [n1, n2], tolerates: 2}
nodes: 5
link: {latency: 1ms..20ms, duplicate: 10%}
draw:
  size:
    one_of:
      - {nodes: 4, parameters.tolerates: 1, nemesis.max_permanent: 1}
      - {nodes: 3, parameters.tolerates: 1, nemesis.max_permanent: 1}
      - {}
  parameters.ones: [[n1], [n1, n2], [n1, n3], [n2, n3], [n1, n2, n3]]
nemesis:
  mode: liveness
  kinds:
    - crash
    - crash:instant
    - crash:permanent
    - pause
    - slow
    - hold
    - link:delay
    - link:reorder
    - disk:slow
    - {kind: "link:late-duplicate", by: 20ms..200ms}
    - {kind: "crash:escape", after: [{sends: Report}, {sends: Proposal}, {sends: Back}]}
    - {kind: "crash:permanent", after: [{sends: Proposal}, {observes: Decided}], escape: true}
  intensity: 70%
  budget: 8
  stop: 100ms
  heal_at: 300ms
  max_down: 3
  max_permanent: 2
checks:
  - agreement
  - converged: {field: decided}
duration: 10s
seeds: [1, 2, 3]
