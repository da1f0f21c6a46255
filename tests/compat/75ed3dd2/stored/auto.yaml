name: auto
title: Automatic faults find a Raft that votes for any log
protocol: raft
mistake: votes-for-any-log
nodes: 3
link: {latency: 1ms..20ms}
traffic: {clients: 1, think: 200ms, machine: kv, keys: 1}
nemesis: auto
checks: [replicated-log]
duration: 4s
