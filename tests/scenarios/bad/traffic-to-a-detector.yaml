# 5:8 nodes: given {'n1': {}, 'n2': {}}; write [n1, n2]; per-node settings go in node_parameters || 6:10 traffic: given 'heartbeat'; remove traffic
name: bad
title: Clients of a protocol that answers none
protocol: heartbeat
nodes: {n1: {}, n2: {}}
traffic: {clients: 2}
duration: 30s
