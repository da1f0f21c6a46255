name: pinned
title: A scenario that asks for the defaults of an earlier release
release: "0.5"
protocol: heartbeat
parameters: {interval: 2s}
nodes: 2
faults: [{at: 5s, crash: n2}]
checks: [{timely-detection: {bound: 4s}}]
duration: 10s
