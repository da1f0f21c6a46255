link: {latency: 1ms..5ms}
traffic:
  clients: 3
  think: 400ms
  machine: kv
  keys: 2
  client: {timeout: 200ms}
  mix: {get: 50%, put: 50%}
checks: [linearizable]
duration: 3s
nodes: 3
node_parameters: {}
protocol: abd
faults:
- {at: 500ms, for: 500ms, crash: n2}
fitted:
  family: store
  names:
    guessed: {}
    leader: role
    unread_log: no field of AbdServer looks like one
    undeclared: []
  refused: [cas, append]
  unserved: []
name: partial-client
title: "The clients keep their deadline, because client is written"
seeds: [1]
release: '2.0'
