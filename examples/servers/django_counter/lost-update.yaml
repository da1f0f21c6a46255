name: django-lost-update
title: Two gunicorn workers read the same row, and one overwrites the other's update
text: With `--set parameters.server.env.ATOMIC=1`, the view uses a transaction, and no update is lost.

protocol: {server: command, client: client}
nodes: {server: 1, client: 3}
parameters:
  server:
    setup: python app.py
    command: gunicorn app:application --bind 0.0.0.0:8000 --workers 2
    ready: Listening at
    preemption: 0.1  # the default finds the race too, in fewer seeds
  client: {command: python client.py}

link: {latency: 1ms..3ms}
traffic: {workload: counter, think: 1ms..20ms}
checks: [{linearizable: {model: counter}}]
duration: 1s
