name: hunt-stalling-watcher
title: A node that pauses repeatedly must still detect a crash
text: |
  n1 pauses for three seconds in every seven. Each time, its local pause guard (Cassandra's
  max_local_pause) suppresses suspicions for one second. Meanwhile n4 crashes permanently. The guard
  may postpone a suspicion, but if it treated a pause as a heartbeat from every peer, n1 would never
  suspect n4. No other node may be suspected, since the pauses are far shorter than the timeout.
protocol: heartbeat
parameters:
  interval: 1s
  max_local_pause: 1s
  detectors:
    fixed: {timeout: 8s}
nodes: 4
link: {latency: 5ms..50ms}
faults:
  - {at: 10s, for: 3s, pause: n1}
  - {at: 17s, for: 3s, pause: n1}
  - {at: 20s, crash: n4}
  - {at: 24s, for: 3s, pause: n1}
  - {at: 31s, for: 3s, pause: n1}
  - {at: 38s, for: 3s, pause: n1}
  - {at: 45s, for: 3s, pause: n1}
checks:
  - strong-accuracy
  - strong-completeness: {bound: 11s}
duration: 50s
seeds: [1, 2, 3]
