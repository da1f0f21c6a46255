name: written-grace
title: The grace period is written with its derived value
protocol: heartbeat
parameters: {initial_grace: 4s}
faults: [{at: 1s, crash: n2}]
checks: auto
