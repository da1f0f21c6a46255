# 6:11 duration: given 30; add a unit: "30ms" or "30s"
name: bad
title: A scenario with something wrong in it
protocol: heartbeat
nodes: 3
duration: 30
