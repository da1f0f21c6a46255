name: nats-power-loss
title: JetStream loses acknowledged messages when all replicas lose power
text: With `--set parameters.server.crash=kill`, only the processes die, and nothing is lost.

protocol: {server: command, client: client}
nodes: {server: 3, client: 2}
parameters:
  server:
    command: >-
      nats-server --jetstream --store_dir /data --name {name} --cluster_name test
      --cluster nats://{ip}:6222 --routes {peers:nats://{name}:6222}
    ready: Server is ready
    bootstrap: python nats_client.py {ip}
    crash: power
  client: {command: python nats_client.py}

traffic: {workload: set, until: 1s, client: {timeout: 1s}}
link: {latency: 1ms..5ms}
faults:
  - {at: 1s, for: 100ms, crash: server}
checks: [linearizable]
duration: 25s  # the elections after the restart can take over 10 s
