name: gossip-heartbeat-playground
title: Every second, each node sends its table of heartbeat counters to a random peer
protocol: gossip-heartbeat
parameters: {interval: 1s, fanout: 1, detectors: {fixed: {timeout: 8s}}}
nodes: 5
link: {latency: 300ms..500ms}
checks: [eventually-perfect: {bound: 30s}]
metrics: [qos]
duration: 30m
