- at: 100.3ms
  until: 409.3ms
  partition: {from: all, to: n4}
  keep_in_flight: true
  optional: true
- {at: 126.4ms, until: 507.4ms, pause: n3, timers_first: true, optional: true}
- {at: 246.1ms, crash: n4, optional: true}
- at: 307.7ms
  until: 418.7ms
  partition: {from: n3, to: n1}
  keep_in_flight: true
  optional: true
- at: 394.9ms
  until: 708.9ms
  partition: {from: n3, to: all}
  keep_in_flight: true
  optional: true
- {at: 519.5ms, until: 641.5ms, pause: n3, optional: true}
- {at: 623.7ms, until: 720.5ms, pause: n1, optional: true}
- at: 821.2ms
  until: 989.2ms
  partition: {from: n3, to: all}
  keep_in_flight: true
  optional: true
- {at: 1.0319s, until: 1.1441s, pause: n2, optional: true}
- at: 1.0731s
  until: 1.1441s
  partition: {from: n2, to: all}
  optional: true
