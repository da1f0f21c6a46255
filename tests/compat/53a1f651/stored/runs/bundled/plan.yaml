- {at: 0s, until: 716.6ms, link: all, loss: 2.44%, jitter: 14.6ms, optional: true}
- {at: 48.6ms, until: 207.1ms, pause: n2, timers_first: true, interleave: true, optional: true}
- at: 185.2ms
  until: 377.3ms
  partition: {isolate: n2}
  optional: true
- {at: 338.2ms, until: 582ms, pause: n2, timers_first: true, interleave: true, optional: true}
- at: 564.5ms
  until: 686.4ms
  partition: {isolate: n2}
  optional: true
- {at: 698.8ms, until: 731.2ms, hold: n1, optional: true}
- {at: 0s, until: 365.6ms, link: all, duplicate: 10.8%, duplicate_by: 365.6ms, optional: true}
