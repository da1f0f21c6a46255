# 7:1 fault: given 'fault'; did you mean 'faults'? || 8:1 Seeds: given 'Seeds'; did you mean 'seeds'? || 9:1 compare: given 'compare'; no section has this key; under `parameters`, heartbeat takes monitors, interval, detectors, first_beat, initial_grace, max_local_pause, sample_every; its detector, fixed, takes timeout
name: bad
title: A scenario with something wrong in it
protocol: heartbeat
nodes: 3
duration: 30s
fault: []
Seeds: [1]
compare: {}
