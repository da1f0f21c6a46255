name: zookeeper-force-sync
title: With forceSync=no, ZooKeeper loses acknowledged writes in a power loss
text: For the default, pass `--set parameters.server.env.JAVA_TOOL_OPTIONS=-Dzookeeper.forceSync=yes`.

protocol: {server: command, client: client}
nodes: {server: 1, client: 2}
parameters:
  server:
    command: zookeeper zoo.cfg
    env:
      JAVA_TOOL_OPTIONS: -Dzookeeper.forceSync=no
      JDK_JAVA_OPTIONS: -XX:+UseSerialGC -XX:TieredStopAtLevel=1  # a faster start
    files:
      zoo.cfg: |
        dataDir=/data/zk
        clientPort=2181
        admin.enableServer=false
        preAllocSize=64
    ready: Using checkIntervalMs
    bootstrap: python zookeeper_client.py {ip}
    crash: power
  client: {command: python zookeeper_client.py, env: {SYNC: 0}}

link: {latency: 1ms..5ms}
faults:
  - {at: 700ms, for: 100ms, crash: server}
traffic: {until: 700ms}
checks: [linearizable]
duration: 2s
