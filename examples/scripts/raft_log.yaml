protocol: command
nodes: 3
parameters:
  command: python raft_log.py {port} {peers:{port}| }
  port: "{index+5001}"
  localhost: cluster
  watch: {role: Node.state, term: Node.current_term, log: Node.log, commit: Node.commit_index}
  submit: Node.put(value)
faults:
  - {at: 1s, for: 3s, partition: {isolate: leader}}
  - {at: 1s, after: {observes: BecameLeader, delay: 1s}, crash: trigger}
checks: [one-leader-per-term, {raft-logs: {bound: 5s}}, {eventual-leader: {bound: 5s}}]
duration: 12s
