# 8:21 faults[0].until: given '3s' || 9:10 faults[1].at: given '31s' || 10:21 faults[2].crash: given 'n4' || 11:5 faults[3]: given {'at': '5s', 'kill': 'n1'}; write `{at: 5s, crash: n1}`; also add `checks: auto`, or nothing will be checked || 12:30 faults[4].for: given '3s'; keep one of them || 13:5 faults[5]: given nothing; add loss: 10% or delay: 50ms || 14:21 faults[6].crash: given 'leader'; no node of this protocol has that role; name a node, or write {random: 1}
name: bad
title: A scenario with something wrong in it
protocol: heartbeat
nodes: 3
duration: 30s
faults:
  - {at: 5s, until: 3s, partition: [[n1, n2], [n3]]}
  - {at: 31s, crash: n2}
  - {at: 5s, crash: n4}
  - {at: 5s, kill: n1}
  - {at: 5s, until: 8s, for: 3s, pause: n1}
  - {at: 5s, link: all}
  - {at: 5s, crash: leader}
