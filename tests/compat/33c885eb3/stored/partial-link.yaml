name: partial-link
title: The latency is 1 ms, because link is written
protocol: swim
link: {duplicate: 5%}
faults: [{at: 1s, crash: n2}]
checks: auto
