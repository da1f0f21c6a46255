name: textbook-phi-accrual
title: Phi accrual tolerates jitter, revokes a mistake and detects a crash
text: |
  Latency varies by most of a heartbeat period, which raises no suspicion. n2 is
  cut off for a second, wrongly suspected, and trusted again. n4 crashes for
  good. Then n1 restarts, and must suspect n4 without ever having heard from it.
protocol: phi_accrual:Detector
nodes: 4
link: 1ms..80ms
faults:
  - {at: 2s, for: 1s, partition: [[n2]]}
  - {at: 9s, crash: n4}
  - {at: 10s, for: 1s, crash: n1}
checks:
  - strong-completeness: {bound: 3s}
  - eventual-strong-accuracy: {bound: 1s}
metrics: [qos, false-suspicions]
duration: 15s
