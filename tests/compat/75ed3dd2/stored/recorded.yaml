name: recorded
title: A gap in a ping recording causes a false suspicion
protocol: heartbeat
parameters: {detectors: {fixed: {timeout: 3s}}}
nodes: 2
link: {recording: {file: ping.txt, start: 1s}}
checks: [strong-accuracy]
metrics: [qos]
duration: 15s
