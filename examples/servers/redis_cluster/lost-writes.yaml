name: redis-cluster-lost-writes
title: A Redis Cluster primary behind a partition acknowledges writes that the failover discards
text: With `--set parameters.client.env.WAIT=1`, a write counts only once a replica has it.

protocol: {server: command, client: client}
nodes: {server: 6, client: 2}
parameters:
  server:
    command: >-
      redis-server --protected-mode no --cluster-enabled yes --cluster-node-timeout 1000
      --repl-diskless-sync-delay 0
    ready: Ready to accept connections
    bootstrap: redis-cli --cluster create {members:{ip}:6379| } --cluster-replicas 1 --cluster-yes
  client: {command: python cluster_client.py, env: {WAIT: 0}}

traffic: {workload: set, pinned: true, think: 50ms..200ms, until: 6s}
link: {latency: 1ms..5ms}
faults:
  - {at: 2s, until: 5s, partition: [[n1, n7]]}  # the set's primary, and a client
checks: [{eventual: {within: 1s}}]
duration: 8s
