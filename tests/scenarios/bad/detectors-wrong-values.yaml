# 9:22 parameters.detectors.phi.threshold: given -1 || 10:30 parameters.detectors.akka.acceptable_pause: given 3; add a unit: "3ms" or "3s" || 12:17 parameters.detectors.cassandra.treshold: given 'treshold'; did you mean 'threshold'? || 13:41 parameters.detectors.nfd-e.window: given 'many' || 14:15 parameters.detectors.chitchat: given 5
name: bad
title: A scenario with something wrong in it
protocol: heartbeat
nodes: 3
duration: 30s
parameters:
  detectors:
    phi: {threshold: -1}
    akka: {acceptable_pause: 3}
    fixed: {}
    cassandra: {treshold: 8}
    nfd-e: {eta: 1s, alpha: 2s, window: many}
    chitchat: 5
