# 4:11 protocol: given 'hartbeat'; did you mean 'heartbeat'? || 8:10 workload[0].at: given 'a last call at 40s' || 8:21 workload[0].node: given 'n9' || 8:33 workload[0].invoke: given 'Anything'
name: bad
title: A scenario with something wrong in it
protocol: hartbeat
nodes: 3
duration: 30s
workload:
  - {at: 40s, node: n9, invoke: Anything}
