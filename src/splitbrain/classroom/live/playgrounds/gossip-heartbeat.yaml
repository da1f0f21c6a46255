name: gossip-heartbeat-playground
title: Every second, each node sends its table of heartbeat counters to a random peer
protocol: gossip-heartbeat
parameters: {interval: 1s, fanout: 1, detectors: {fixed: {timeout: 8s}}}
nodes: 5
link: {latency: 300ms..500ms}
# Partners are random, so any timeout makes a brief mistake now and then: the detector is not ◇P.
# If only two nodes are up, one may pick dead partners for half a minute.
checks: [timely-detection: {bound: 60s, trust: 10s, max_mistake: 60s}]
metrics: [qos]
duration: 30m
