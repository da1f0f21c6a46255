name: ben-or
title: Five servers decide although two crash, which the default of one would not tolerate
protocol: ben-or
parameters: {ones: [n1, n2], bears: 2}
nodes: 5
link: {latency: 1ms..20ms}
faults: [{at: 0s, crash: [n1, n2]}]
checks: [agreement, converged: {field: decided}]
metrics: [decisions]
duration: 300ms
