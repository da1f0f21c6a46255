name: ping-ack
title: A ping-ack failure detector with a timeout that adapts to the round-trip time
text: |
  Every node pings every other once a second and suspects a peer when a ping and three retries go
  unanswered. The timeout tracks the measured round-trip time (Jacobson), so nearby crashes are
  detected sooner. n4 pauses, links drop 30% of messages, n2 and n3 are partitioned, and finally n5
  crashes.
protocol: ping-ack
parameters: {interval: 1s, timeout: 1s, retries: 3, adaptive: true, timeout_min: 100ms}

nodes: 5
topology:
  regions:
    place: {n1: Madrid/z1, n2: Madrid/z2, n3: Frankfurt, n4: London, n5: Osaka}
    jitter: {exponential: 10%}
link: {loss: 1%, latency: 1ms}

faults:
  - {at: 30s, for: 10s, pause: n4}
  - {at: 55s, for: 15s, link: all, loss: 30%}
  - {at: 85s, for: 12s, partition: [[n2], [n3]]}
  - {at: 120s, crash: n5}

checks:
  - strong-completeness
  - eventual-strong-accuracy
metrics: [qos]

duration: 160s
seeds: [1]
