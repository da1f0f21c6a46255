- at: 77ms
  until: 819ms
  partition: {from: all, to: leader}
  keep_in_flight: true
  optional: true
- at: 815ms
  until: 1.308s
  crash: [n2, n3]
  optional: true
- {at: 1.243s, until: 1.656s, crash: leader, optional: true}
- at: 1.699s
  until: 2.154s
  partition:
  - [n1]
  keep_in_flight: true
  optional: true
- {at: 2.098s, until: 2.797s, crash: n1, escape: 1, optional: true}
- {at: 2.747s, until: 3.317s, crash: n2, optional: true}
- {at: 3.19s, until: 3.941s, crash: n1, optional: true}
- at: 3.86s
  until: 4s
  partition: {from: all, to: leader}
  optional: true
