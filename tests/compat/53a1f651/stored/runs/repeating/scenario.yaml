name: repeating
title: "Timed and triggered faults repeat, and one repetition finds its node down"
protocol: raft
nodes: 3
link: {latency: 1ms..5ms}
traffic: {clients: 1, think: 300ms, keys: 1}
faults:
- {at: 1s, every: 600ms, repeat: 3, for: 200ms, pause: n3}
- {at: 1500ms, for: 400ms, crash: n3}
- at: 0s
  after: {observes: BecameLeader}
  repeat: 2
  for: 300ms
  crash: trigger
checks: [replicated-log, linearizable]
duration: 4s
