name: starter
title: All nodes learn the highest number, through a partition and a crash

text: |
  Clients propose numbers. A partition isolates n1 and n2, and the highest number is proposed on
  their side. A crash follows. Once the partition heals, all nodes must hold that number.

protocol: starter:Starter
parameters: {interval: 500ms}

nodes: 5
link: {latency: 5ms..20ms, loss: 5%}

workload:
  - {at: 1s, every: 1s, times: 3, node: {random: 1}, invoke: Propose, with: {number: 3}}
  - {at: 6s, node: n1, invoke: Propose, with: {number: 9}}
  - {at: 6s, node: n5, invoke: Propose, with: {number: 5}}

faults:
  - {at: 5s, until: 15s, partition: [[n1, n2], [n3, n4, n5]]}
  - {at: 8s, for: 4s, crash: n1}

checks:
  - converged: {field: highest}
metrics: [operations]

duration: 30s
seeds: "1..5"
