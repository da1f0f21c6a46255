checks:
- recovers: {bound: off}
- always:
    that: "ballot:nothing_is_forgotten"
    view: durable
name: fuzz-any
title: Fuzz a protocol against its own properties
link: {latency: 1ms..5ms}
time_scale: 100ms
duration: 2s
nodes: 4
node_parameters: {}
protocol: "ballot:Ballot"
workload:
- at: 10.057ms
  node: n1
  invoke: Propose
  with: {value: 1}
- at: 12.357ms
  node: n4
  invoke: Propose
  with: {value: 2}
  reuse: {value: new}
- at: 21.031ms
  node: n3
  invoke: Propose
  with: {value: 3}
  reuse: {value: new}
- at: 25.167ms
  node: n2
  invoke: Propose
  with: {value: 4}
  reuse: {value: new}
- at: 39.953ms
  node: n2
  invoke: Propose
  with: {value: 5}
  reuse: {value: new}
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
drawn:
  link.latency: [1ms..5ms, 1ms..20ms]
  time_scale: [100ms, 100ms, 40ms]
  disk:
  - null
  - null
  - {sync: 1ms..4ms}
  cluster:
    one_of:
    - nodes: 3
      node_parameters: {}
    - nodes: 3
      node_parameters: {}
    - nodes: 3
      node_parameters: {}
    - nodes: 4
      node_parameters: {}
    - nodes: 4
      node_parameters: {}
    - nodes: 5
      node_parameters: {}
    - nodes: 5
      node_parameters: {}
faults:
- {at: 0s, until: 452.251ms, link: all, duplicate: 12.8%, duplicate_by: 225ms, optional: true}
- {at: 88ms, crash: n3, optional: true}
- at: 164ms
  until: 333ms
  link: {from: n2, to: n4}
  delay: 109ms
  both: false
  optional: true
- at: 328ms
  until: 463ms
  link: {from: all, to: n1}
  delay: 77ms
  both: false
  optional: true
- at: 447ms
  until: 497.251ms
  link: {from: n2, to: n4}
  delay: 180ms
  both: false
  optional: true
- {at: 555ms, until: 610.251ms, link: n4, delay: 67ms, both: false, optional: true}
seeds: [1]
release: '2.0'
