- {at: 0s, until: 12.5s, link: all, reorder: 1%, reorder_by: 50ms, optional: true}
- at: 0s
  until: 12.5s
  link: [c1, c2]
  jitter: 5ms
  duplicate: 20%
  duplicate_by: 2.5s
  optional: true
- at: 2.5s
  clock_step: {random: 2}
  by: 10h
  optional: true
- {at: 7.5s, clock_step: leader, by: 5ms, optional: true}
- {at: 0s, until: 15s, disk: all, fault: torn, optional: true}
- {at: 50ms, crash: n4, optional: true}
- at: 0s
  until: 14s
  partition: {isolate: trigger}
  after: {observes: ConfigurationChanged, node: leader}
  for: 1.25s
  repeat: all
  optional: true
- at: 941ms
  until: 2.209s
  hold: {from: n4, to: n3}
  optional: true
- {at: 3.916s, until: 3.961s, crash: n1, optional: true}
- {at: 3.977s, until: 4.81s, hold: n1, optional: true}
- at: 7.057s
  until: 7.057001s
  crash: [n1, n2, n3, n5]
  optional: true
- {at: 10.504s, until: 10.709s, crash: n1, optional: true}
- {at: 11.108s, until: 11.108001s, crash: n2, optional: true}
- at: 12.705s
  until: 13.5s
  hold: {from: all, to: n1}
  optional: true
- {at: 0s, until: 13.5s, message: all, does: replay, times: all, optional: true}
- {at: 2.932s, until: 2.932001s, crash: n3, optional: true}
- {at: 5.864s, until: 5.864001s, crash: n2, optional: true}
- {at: 8.796s, until: 8.796001s, crash: n3, optional: true}
- {at: 11.728s, until: 11.728001s, crash: n2, optional: true}
