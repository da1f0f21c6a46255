name: patient-client
title: The client keeps its timeout of 500 ms on slow links
protocol: raft
nodes: 3
link: {latency: 60ms}
traffic: {think: 200ms}
checks: [linearizable]
duration: 2s
seeds: [1]
release: '2.0'
