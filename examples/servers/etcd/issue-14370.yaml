name: etcd-issue-14370
title: A single member of etcd 3.4.16 acknowledges a write before it is durable
text: Fixed in 3.4.21. To try the etcd on PATH, pass `--set parameters.server.command=etcd`.

protocol: {server: command, client: client}
nodes: {server: 1, client: 1}
parameters:
  server:
    command: etcd-3.4.16
    env:
      ETCD_LISTEN_CLIENT_URLS: http://{ip}:2379
      ETCD_ADVERTISE_CLIENT_URLS: http://{ip}:2379
    ready: ready to serve client requests
    crash: power
  client: {command: python etcd_client.py}

# With so many keys, a lost write is seldom overwritten before the final reads.
traffic: {keys: 1000, mix: {put: 100%}, think: 10ms..50ms, client: {timeout: 300ms}}
link: {latency: 200us..1ms}
disk: {sync: 10ms..40ms}
nemesis:
  start: 200ms
  stop: 6s
  kinds: [{kind: crash, targets: [server], for: 10ms..100ms}]
  interval: 2s
checks: [linearizable]
duration: 10s
