name: starter
title: All nodes learn the highest number, whatever fails

text: |
  Clients propose numbers while nodes crash and the network fails. Once the faults have ended, all
  nodes must hold the same number.

protocol: starter:Starter
parameters: {interval: 500ms}

nodes: 5
link: {latency: 5ms..20ms, loss: 5%}

workload:
  - {at: 1s, every: 1s, times: 3, node: {random: 1}, invoke: Propose, with: {number: 3}}
  - {at: 6s, node: n1, invoke: Propose, with: {number: 9}}
  - {at: 6s, node: n5, invoke: Propose, with: {number: 5}}

nemesis: auto  # each seed draws its own faults; `splitbrain fuzz starter.yaml` runs many seeds

checks:
  - converged: {field: highest}
metrics: [operations]

duration: 12s
seeds: "1..5"
