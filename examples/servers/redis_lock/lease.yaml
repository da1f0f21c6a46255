name: redis-lease
title: A worker that pauses outlives its lock in Redis, and overwrites a newer value
text: With `--set parameters.worker.env.FENCING=1`, Redis rejects that write.

protocol: {server: command, worker: client}
nodes: {server: 1, worker: 2}
parameters:
  server:
    command: redis-server --protected-mode no
    ready: Ready to accept connections
  worker: {command: python worker.py, env: {FENCING: 0}}

traffic: {workload: counter, client: {timeout: 3s}}  # longer than a pause
link: {latency: 1ms..5ms}
nemesis:
  stop: 4s
  kinds: [{kind: pause, targets: [worker], for: 100ms..1s}]
checks: [linearizable]
duration: 6s
