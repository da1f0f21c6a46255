name: fuzz-store-minimal
title: A minimal scenario for linearizable
text: |
  Property: every operation appears to take effect atomically between its invocation and
  response. Violated: c2's get(k1) returned None; expected c4.1 or c1.1.
link: {latency: 666us..1.333ms}
traffic:
  clients: 5
  machine: kv
  keys: 1
  client:
    deadline: null
    timeout: 27.4ms
    backoff: {base: 5ms, cap: 50ms}
  calls:
  - at: 199.553ms
    client: c4
    put: [k1, c4.1]
  - {at: 256.683ms, client: c5, get: k1}
  - {at: 273.478ms, client: c2, get: k1}
  - at: 288.159ms
    client: c1
    put: [k1, c1.1]
checks: [linearizable]
duration: 345.051ms
nodes: 1
node_parameters: {}
protocol: "register:Forgetful"
fitted:
  family: store
  refused: []
  unserved: []
faults:
- {at: 203.3ms, until: 337.3ms, crash: n1, optional: true}
seeds: [2]
