name: celery
title: Every job that Celery accepts runs, although a worker crashes

protocol: {redis: command, worker: command, client: client}
nodes: {redis: 1, worker: 1, client: 1}
parameters:
  # If you change a command or its env, pass --trust from then on.
  redis:
    command: redis-server --protected-mode no --appendonly yes --appendfsync always
    ready: Ready to accept connections
    crash: kill  # after a power loss, Redis may refuse its torn log and exit
  worker:
    command: celery -A celery_tasks worker --concurrency 1 --loglevel info
    runtime: ptrace  # the worker forks
    env:
      REDIS_URL: redis://{redis}
      RELIABLE: 0  # Celery's defaults lose a job; 1 turns on acks_late and quick redelivery
    ready: celery@.* ready
    restart: always
    crash: kill  # with `any`, a crash may also be a power loss, which Redis does not notice
  client:
    command: python celery_client.py
    runtime: ptrace  # in process, Celery's connection pools would outlive a run

traffic: {workload: jobs, think: 100ms..300ms, until: 5s}
link: {latency: 1ms..5ms}
faults: [{at: 1s, for: 500ms, crash: worker}]  # or `nemesis: auto` for random faults
time_scale: 1s

# `grace` must exceed the time that a job takes. Add `once: true` to forbid a second run.
checks: [{jobs: {grace: 2s}}]
duration: 20s
