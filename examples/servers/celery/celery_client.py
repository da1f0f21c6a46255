"""Submits jobs, and reads which have run and which the broker still holds."""

import json

from celery import Celery
from redis import Redis


def connect(redis):
    return Celery(broker=f"redis://{redis}"), Redis(redis)


def add(connection, job):
    connection[0].send_task("work", [job], task_id=job, retry=False)


def read(connection):
    return connection[1].hvals("runs")


def pending(connection):
    queued, unacked = connection[1].pipeline().lrange("celery", 0, -1).hvals("unacked").execute()
    messages = [*map(json.loads, queued), *(json.loads(one)[0] for one in unacked)]
    return [message["headers"]["id"] for message in messages]
