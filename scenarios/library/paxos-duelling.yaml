name: paxos-duelling
title: Duelling Paxos proposers preempt each other until random backoff separates them
text: |
  n1 proposes red, and n5 proposes blue 15 ms later. The promises made to n5 invalidate n1's
  proposal just before it arrives, so n1 retries with a higher ballot and preempts n5 in turn
  (Lamport 2001, section 2.4). Random backoff eventually lets one finish both phases; a third
  proposer later learns the chosen value. With --set parameters.backoff=5ms each retries almost
  immediately and they livelock: nothing is chosen, and the verdict is unknown. No setting breaks
  agreement.
protocol: paxos
parameters: {retry_min: 30ms, retry_max: 90ms}
nodes: 5
link: {latency: 10ms}
workload:
  - {at: 1s, node: n1, invoke: Propose, with: {value: red}}
  - {at: 1015ms, node: n5, invoke: Propose, with: {value: blue}}
  - {at: 8s, node: n3, invoke: Propose, with: {value: green}}
checks:
  - agreement
metrics: [operations]
duration: 10s
seeds: [1, 2, 3]
