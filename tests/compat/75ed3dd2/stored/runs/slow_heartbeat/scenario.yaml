name: slow-heartbeat
title: A monitor with the default timeout and initial grace restarts while its peer is dead
protocol: heartbeat
parameters: {interval: 5s}
nodes: 2
link: {latency: 1ms..5ms}
faults:
- {at: 12s, crash: n2}
- {at: 17s, for: 1s, crash: n1}
checks:
- strong-completeness: {bound: 15s}
duration: 40s
