# A quarter of the seeds replay old messages.
protocol: two-phase-commit
nodes: 3
nemesis: auto
checks: auto
