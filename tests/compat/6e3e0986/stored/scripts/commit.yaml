protocol: {participant: command, coordinator: command}
nodes: {participant: 2, coordinator: 1}
parameters:
  participant: {command: python commit.py}
  coordinator: {command: "python commit.py {participant| }"}
  watch: {decisions: transactions}
link: {latency: 10ms..50ms}
nemesis: auto
checks: [atomic-commit]
duration: 10s
