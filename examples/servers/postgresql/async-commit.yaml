name: postgresql-async-commit
title: With synchronous_commit=off, PostgreSQL loses commits in a power loss
text: The default is safe; pass `--set parameters.primary.files.settings=synchronous_commit=on`.

protocol: {primary: command, client: client}
nodes: {primary: 1, client: 2}
parameters:
  primary:
    setup: initdb -D db -U postgres --no-sync --wal-segsize 1
    files:
      settings: synchronous_commit=off
      hba.conf: host all all all trust
    command: postgres -D db -h {ip} -k /tmp --config-file=/data/settings --hba-file=/data/hba.conf
    ready: ready to accept connections
    bootstrap: psql -h {ip} -U postgres -c "create table elements (element text)"
    crash: power
  client: {command: python postgresql_client.py}

traffic: {workload: set, think: 10ms..100ms}
link: {latency: 1ms..5ms}
faults:
  - {at: 1s, for: 100ms, crash: primary}
checks: [linearizable]
duration: 5s
