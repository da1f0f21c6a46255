name: auto-pauses
title: Automatic pauses find a detector that never withdraws a suspicion
protocol: heartbeat
mistake: never-trusts-again
parameters:
  interval: 1s
  detectors:
    fixed: {timeout: 3s}
nodes: 3
link: {latency: 1ms..20ms}
checks:
- eventually-perfect: {bound: 10s}
duration: 52s
time_scale: 3s
faults:
- {at: 0s, until: 29.696s, link: all, duplicate: 19.4%, duplicate_by: 304ms, optional: true}
- {at: 991ms, until: 3.622s, pause: n2, interleave: true, optional: true}
- {at: 2.418s, crash: n2, optional: true}
- at: 3.866s
  until: 6.104s
  partition: {isolate: n3}
  keep_in_flight: true
  optional: true
- at: 5.939s
  until: 8.07s
  partition: {isolate: n2}
  optional: true
- {at: 8.214s, until: 10.361s, pause: n3, timers_first: true, interleave: true, optional: true}
- at: 10.521s
  until: 12.528s
  partition: {isolate: n3}
  keep_in_flight: true
  optional: true
- {at: 12.577s, until: 14.898s, pause: n1, timers_first: true, interleave: true, optional: true}
- {at: 14.902s, until: 18.232s, pause: n3, timers_first: true, interleave: true, optional: true}
- at: 17.544s
  until: 20.124s
  partition: {isolate: n2}
  keep_in_flight: true
  optional: true
- at: 20.277s
  until: 23.567s
  partition: {isolate: n2}
  optional: true
- {at: 22.829s, until: 24.822s, pause: n3, timers_first: true, interleave: true, optional: true}
- at: 24.829s
  until: 27.466s
  partition: {isolate: n1}
  optional: true
- at: 26.922s
  until: 29.01s
  partition: {isolate: n2}
  optional: true
- {at: 28.819s, until: 30s, pause: n2, timers_first: true, interleave: true, optional: true}
