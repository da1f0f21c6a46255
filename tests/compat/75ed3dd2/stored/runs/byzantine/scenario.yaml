name: byzantine
title: "A check of the user's reads the Byzantine nodes"
protocol: "highest:Learner"
nodes: 3
link: {latency: 5ms..20ms}
faults:
- at: 0s
  twin: n1
  talks_to: [n3]
checks:
- "byzantine:has_a_twin"
duration: 200ms
