name: slow-phi
title: Accrual detectors with the default first estimate monitor slow heartbeats
protocol: heartbeat
parameters:
  interval: 10s
  detectors:
    phi: {}
    akka: {}
nodes: 2
link: {latency: 1ms..5ms}
checks: [strong-accuracy]
duration: 45s
