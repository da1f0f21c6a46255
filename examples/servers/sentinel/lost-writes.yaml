name: sentinel-lost-writes
title: An isolated Redis primary acknowledges writes that the failover discards
text: With `--set parameters.client.env.WAIT=1`, a write counts only once a replica has it.

protocol: {primary: command, replica: command, sentinel: command, client: client}
nodes: {primary: 1, replica: 2, sentinel: 3, client: 2}
parameters:
  primary:
    command: redis-server --protected-mode no --repl-diskless-sync-delay 0
    ready: Ready to accept connections
  replica:
    command: redis-server --protected-mode no --repl-diskless-sync-delay 0 --replicaof {primary:{ip}} 6379
    ready: "MASTER <-> REPLICA sync: Finished with success"
    start_delay: 100ms
  sentinel:
    command: redis-server sentinel.conf --sentinel
    files:
      sentinel.conf: |
        sentinel monitor main {primary:{ip}} 6379 2
        sentinel down-after-milliseconds main 1000
        sentinel failover-timeout main 2000
    ready: \+sentinel  # it has found another Sentinel
    start_delay: 300ms  # a Sentinel asks the primary for its replicas only every 10 s
  client: {command: python sentinel_client.py, env: {WAIT: 0}}

traffic: {workload: set, think: 100ms..400ms, until: 5s, client: {timeout: 1s}}
link: {latency: 1ms..5ms}
faults:
  - {at: 1s, until: 6s, partition: [[n1, n4, n7]]}  # the primary, a Sentinel and a client
checks: [{eventual: {within: 5s}}]  # a read right after the partition may merely be stale
duration: 12s
