name: fuzz-any-minimal
title: "A minimal scenario for always: nothing_is_forgotten"
text: |
  Property: nothing_is_forgotten must hold after every step. Violated: the predicate is false.
checks:
- recovers: {bound: off}
- always:
    that: "ballot:nothing_is_forgotten"
    view: durable
link: {latency: 1ms..5ms}
time_scale: 100ms
duration: 77.536ms
nodes: 4
node_parameters: {}
protocol: "ballot:Ballot"
workload:
- at: 41.237ms
  node: n3
  invoke: Propose
  with: {value: 6}
  reuse: {value: new}
- at: 41.354ms
  node: n1
  invoke: Propose
  with: {value: 7}
  reuse: {value: new}
- at: 47.021ms
  node: n3
  invoke: Propose
  with: {value: 8}
- at: 73.874ms
  node: n4
  invoke: Propose
  with: {value: 9}
  reuse: {value: new}
- at: 75.671ms
  node: n1
  invoke: Propose
  with: {value: 10}
  reuse: {value: new}
- at: 77.251ms
  node: n1
  invoke: Propose
  with: {value: 11}
  reuse: {value: new}
fitted:
  family: any
  refused: []
  unserved: []
seeds: [1]
release: '2.0'
