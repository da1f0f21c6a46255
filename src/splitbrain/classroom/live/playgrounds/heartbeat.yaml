name: heartbeat-playground
title: Every node sends a heartbeat each second, and suspects a peer after a fixed timeout
protocol: heartbeat
parameters: {interval: 1s, detectors: {fixed: {timeout: 3s}}}
nodes: 4
link: {latency: 300ms..500ms, loss: 0%}
# Message loss causes brief mistakes for ever, so the detector is not ◇P. Even at 30% loss, twenty
# heartbeats in a row are all but never lost.
checks: [timely-detection: {bound: 10s, trust: 10s, max_mistake: 20s}]
metrics: [qos]
duration: 30m
