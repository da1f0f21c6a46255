# 7:10 service: given 5; add a unit: "5ms" or "5s" || 8:7 disk.sync: given nothing; add this key || 8:8 disk.synch: given 'synch'; did you mean 'sync'?
name: bad
title: A scenario with something wrong in it
protocol: heartbeat
nodes: 3
duration: 30s
service: 5
disk: {synch: 2ms}
