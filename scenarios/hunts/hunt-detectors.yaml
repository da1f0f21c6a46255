name: hunt-detectors
title: Fuzz the fixed-timeout, phi accrual and NFD-E heartbeat detectors
text: |
  Four detectors watch the same heartbeats under crashes, instant restarts, pauses, partitions and
  unreliable links. n3's clock is two minutes off, which must not matter. From 20 s on, delays are
  bounded, as timeouts assume, so live nodes must be trusted again. Then n2 stalls and crashes, and
  each detector must suspect exactly the crashed nodes within the longest timeout that it can have
  learned.
protocol: heartbeat
parameters:
  interval: 1s
  initial_grace: 3s
  detectors:
    fixed: {timeout: 3s}
    phi: {min_std: 300ms, max_interval: 2s}
    cassandra: {threshold: 5}
    nfd-e: {eta: 1s, alpha: 500ms}
nodes: 4
link: {latency: 5ms..50ms, duplicate: 20%}
clocks: {n3: {offset: 2m}}
faults:
  - {at: 20100ms, until: 22900ms, pause: n2}
  - {at: 23s, crash: n2}
nemesis:
  mode: liveness
  kinds:
    - crash
    - crash:instant
    - pause
    - partition
    - link:loss
    - link:delay
    - link:reorder
    - link:late-duplicate
    - {kind: "crash:permanent", targets: [n1]}
    - {kind: "crash:permanent", targets: [n1], after: {observes: Trust}}
    - {kind: "crash:permanent", after: {sends: Heartbeat, node: n1}, escape: true}
    - {kind: "crash:instant", after: [{observes: Suspect}, {observes: Trust}]}
  intensity: 80%
  budget: 10
  stop: 20s
  max_down: 3
draw:
  nodes: [4, 5]
  link.latency: [5ms, 5ms..50ms, 10ms..300ms]
  faults.0.until: 20200ms..22900ms
  parameters.max_local_pause: [null, 1s]
  parameters.detectors.fixed.timeout: [3s, 1400ms]
  parameters.detectors.phi.form: [normal, logistic]
  parameters.detectors.phi.window: [1000, 10, 2]
  parameters.detectors.phi.suspected_gap: [record, skip]
checks:
  - eventual-strong-accuracy: {bound: 1ms}
  - eventually-perfect: {detector: fixed, bound: 3300ms}  # timeout + latency
  - eventually-perfect: {detector: phi, bound: 8s}  # mean + 5.6 deviations, of at most 1 s
  - eventually-perfect: {detector: cassandra, bound: 24s}  # 11.5 means, of at most 2 s
  - eventually-perfect: {detector: nfd-e, bound: 22s}  # a pause counts as delay
duration: 48s
seeds: [1, 2, 3]
