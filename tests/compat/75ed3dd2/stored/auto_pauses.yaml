name: auto-pauses
title: Automatic pauses find a detector that never withdraws a suspicion
protocol: heartbeat
mistake: never-trusts-again
parameters: {interval: 1s, detectors: {fixed: {timeout: 3s}}}
nodes: 3
link: {latency: 1ms..20ms}
nemesis: auto
checks: [{eventually-perfect: {bound: 10s}}]
duration: 30s
