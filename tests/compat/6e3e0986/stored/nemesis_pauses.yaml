name: nemesis-pauses
title: Random pauses exceed the default timeout of a detector that never withdraws a suspicion
protocol: heartbeat
mistake: never-trusts-again
parameters: {interval: 2s}
nodes: 3
link: {latency: 1ms..20ms}
nemesis:
  mode: liveness
  budget: 4
  stop: 20s
  kinds: [{kind: pause, for: 4s..8s}]
checks: [{eventually-perfect: {bound: 10s}}]
duration: 35s
