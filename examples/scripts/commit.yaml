protocol: {participant: command, coordinator: command}
nodes: {participant: 2, coordinator: 1}
parameters:
  participant: {command: python commit.py}
  coordinator: {command: "python commit.py {participant| }"}
  watch: {decisions: transactions}
link: {latency: 10ms..50ms}
assumptions: {crashes: none}
faults:
  - {at: 0s, after: {observes: Voted}, for: 5s, partition: {from: all, to: trigger}}
checks: [{atomic-commit: {bound: 5s}}]
duration: 15s
