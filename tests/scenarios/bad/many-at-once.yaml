# 2:7 name: given 'Many Mistakes'; try many-mistakes || 3:8 title: given ''; put a longer description under text: || 6:13 parameters.interval: given 'fast' || 7:32 parameters.detectors.phi.thresold: given 'thresold'; did you mean 'threshold'? || 9:14 link.loss: given 2; for 2 percent write "2%" || 11:21 faults[0].crash: given 'n5' || 12:10 checks[0]: given 'reliable-broadcast'; this is a check of other protocols; write `checks: auto` for the protocol's own guarantees || 13:11 metrics[0]: given 'all' || 14:11 duration: given 'soon' || 15:1 sedes: given 'sedes'; did you mean 'seeds'?
name: Many Mistakes
title: ""
protocol: heartbeat
parameters:
  interval: fast
  detectors: {phi: {use: akka, thresold: 8}}
nodes: 3
link: {loss: 2}
faults:
  - {at: 1s, crash: n5}
checks: [reliable-broadcast]
metrics: [all]
duration: soon
sedes: [1]
