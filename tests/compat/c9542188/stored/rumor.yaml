# The rumor has one source more than there are crashes.
protocol: rumor
nodes: 10
faults: [{at: 500ms, crash: {random: 2}}]
checks: auto
