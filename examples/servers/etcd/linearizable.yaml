name: etcd
title: Three etcd members stay linearizable through partitions, pauses, kills and power loss

protocol: {server: command, client: client}
nodes: {server: 3, client: 3}  # n1 to n3, and n4 to n6
parameters:
  server:
    # What you would type on each machine. If you change it, pass --trust from then on.
    # Without --pre-vote (the default since 3.5), a rejoining member disrupts elections.
    command: >-
      etcd --name {name} --data-dir /data/etcd --pre-vote
      --initial-cluster {members:{name}=http://{ip}:2380}
      --listen-peer-urls http://{ip}:2380 --initial-advertise-peer-urls http://{ip}:2380
      --listen-client-urls http://{ip}:2379 --advertise-client-urls http://{ip}:2379
    # Patterns over the server's log. Clients and faults wait until all servers are ready.
    ready: ready to serve client requests
    roles: {leader: became leader, follower: became follower, candidate: became (pre-)?candidate}
    crash: any  # each crash is a kill or a power loss, which can also lose unsynced writes
  client:
    command: python etcd_client.py
    env: {SERIALIZABLE: 0}  # 1 lets a member answer reads on its own, and the check fails

link: {latency: 1ms..5ms}
disk: {sync: 2ms}
nemesis: auto  # each seed draws its own faults
assumptions: {max_clock_skew: 500ms, clock_steps: true, max_drift: 200}  # adds clock faults
time_scale: 1s  # etcd's election timeout: much shorter faults would go unnoticed

checks: [linearizable]
duration: 10s
