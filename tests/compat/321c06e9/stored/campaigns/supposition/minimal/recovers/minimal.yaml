name: supposition-minimal
title: A minimal scenario for recovers
text: |
  Property: each type of operation succeeds again once no fault prevents it. Violated:
  supposing that the crash at 500ms had lasted: a majority (n1, n3) is up and connected from
  500ms on, but no new put succeeded within 2s: 1 × no answer. The bundled Raft serves in this
  scenario. If your design needs more than a majority, as with flexible quorums, put
  `recovers: {tolerates: none}` in `checks`.
protocol: "changed:WaitsForAll"
nodes: 3
duration: 500.001ms
faults:
- at: 500ms
  crash: {role: follower, random: 1}
  optional: true
  supposed: true
checks:
- recovers: {tolerates: auto, bound: 2s}
traffic:
  clients: 3
  think: 100ms
  keys: 3
  client: {timeout: 100ms}
seeds: [1]
