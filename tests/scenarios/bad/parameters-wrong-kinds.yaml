# 7:24 parameters.interval: given 1; add a unit: "1ms" or "1s" || 7:41 parameters.sample_every: given 'often' || 7:60 parameters.first_beat: given '3s..1s' || 7:78 parameters.monitors: given 'n2'; write [n2]
name: bad
title: A scenario with something wrong in it
protocol: heartbeat
nodes: 3
duration: 30s
parameters: {interval: 1, sample_every: often, first_beat: 3s..1s, monitors: n2}
