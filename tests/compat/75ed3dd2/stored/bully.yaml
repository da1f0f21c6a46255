name: bully
title: The others elect again when the announcement of a crashed winner is overdue
protocol: bully
parameters: {answer_timeout: 100ms, victor_timeout: 400ms, check: 500ms}
draw: {parameters.victor_timeout: 300ms..400ms}
nodes: 3
link: {latency: 5ms..20ms}
faults:
  - {at: 0s, crash: n3}
  - {at: 50ms, crash: n2}
checks:
  - eventually-always: {that: splitbrain.protocols.election.leading:the_highest_leads, bound: 700ms}
metrics: [elections]
duration: 1s
