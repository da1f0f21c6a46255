# 8:5 checks[0].strong-completness: given 'strong-completness'; did you mean 'strong-completeness'? Then write `{strong-completeness: {bound: 5s}}`, whose bound counts from each crash of a node that stays down. Or write `checks: auto` for the protocol's own guarantees (reliable-broadcast is a check of other protocols, so remove it too) || 9:5 checks[1]: given 'reliable-broadcast'; this is a check of other protocols; write `checks: auto` for the protocol's own guarantees || 10:33 checks[2].eventually-perfect.bound: given 5; add a unit: "5ms" or "5s" || 10:46 checks[2].eventually-perfect.detector: given 3 || 11:5 checks[3].delivered-to-all: given 'delivered-to-all'; this is a check of other protocols; write `checks: auto` for the protocol's own guarantees || 12:5 checks[4]: given {'converged': None, 'strong-accuracy': None} || 13:5 checks[5]: given 7; write `checks: auto` for the protocol's own guarantees (reliable-broadcast is a check of other protocols, so remove it too)
name: bad
title: A scenario with something wrong in it
protocol: heartbeat
nodes: 3
duration: 30s
checks:
  - strong-completness: {bound: 5s}
  - reliable-broadcast
  - eventually-perfect: {bound: 5, detector: 3}
  - delivered-to-all: {bond: 5s}
  - {converged: , strong-accuracy: }
  - 7
