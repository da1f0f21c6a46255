# 7:8 link.latncy: given 'latncy'; did you mean 'latency'? || 7:27 link.loss: given '101%' || 7:44 link.bandwidth: given 10; add a unit: "10Mbit/s" || 7:54 link.fifo: given 1; write true || 7:71 link.corrupt_mode: given 'keep'
name: bad
title: A scenario with something wrong in it
protocol: heartbeat
nodes: 3
duration: 30s
link: {latncy: 5ms, loss: 101%, bandwidth: 10, fifo: 1, corrupt_mode: keep}
