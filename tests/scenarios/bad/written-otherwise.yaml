# 6:8 link.delay: given 'delay'; did you mean 'latency'? || 6:34 link.5%: given '5%'; use a decimal point: 0.5% || 6:44 link.loss: given '5 percent'; write "5%" || 6:64 link.latency: given '10-20ms'; for a range write "10ms..20ms" || 7:11 topology.mesh: given 'mesh'; did you mean 'full'? || 8:7 disk: given '2ms'; write {sync: 2ms} || 10:5 faults[0]: given {'time': '5s', 'crash': 'n1'}; write `{at: 5s, crash: n1}` || 11:5 faults[1]: given {'at': '5s', 'duration': '5s', 'crash': 'n1'}; write `{at: 5s, for: 5s, crash: n1}` || 12:25 faults[2].n2: given 'n2'; put the list in brackets: [n1, n2] || 13:5 faults[3]: given {'at': '5s', 'isolate': 'n1'}; write `{at: 5s, partition: {isolate: n1}}` || 14:20 faults[4].link: given {'n1': 'n2'} || 15:5 faults[5].at: given nothing; add this key || 15:6 faults[5].at:5s: given 'at:5s'; put a space after the colon: at: 5s || 15:13 faults[5].crash:n1: given 'crash:n1'; put a space after the colon: crash: n1 || 16:5 faults[6]: given {'at': '5s'}; put the time and the fault in the same entry: {at: 5s, crash: n1} || 17:19 traffic.client: given 5; to set the number of clients, write clients: 5 || 17:28 traffic.loop: given 'opened'; did you mean 'open'? || 17:45 traffic.machine: given 'key-value'; did you mean 'kv'? || 19:5 workload[0].invoke: given nothing; add this key || 19:20 workload[0].node: given 'random'; write {random: 1} || 19:28 workload[0].call: given 'call'; did you mean 'invoke'? || 20:10 nemesis: given True; write {} for the default nemesis settings || 21:9 checks: given 'linearizable'; write [linearizable] || 23:8 seeds: given '1-20'; write 1..20
name: bad
title: What people write who have seen other tools
protocol: raft
nodes: 5
link: {delay: 10ms, duplicate: 0,5%, loss: 5 percent, latency: 10-20ms}
topology: mesh
disk: 2ms
faults:
  - {time: 5s, crash: n1}
  - {at: 5s, duration: 5s, crash: n1}
  - {at: 5s, crash: n1, n2}
  - {at: 5s, isolate: n1}
  - {at: 5s, link: {n1: n2}, loss: 10%}
  - {at:5s, crash:n1}
  - {at: 5s}
traffic: {client: 5, loop: opened, machine: key-value}
workload:
  - {at: 1s, node: random, call: TakeSnapshot}
nemesis: true
checks: linearizable
duration: 30s
seeds: 1-20
