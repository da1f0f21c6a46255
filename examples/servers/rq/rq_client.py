"""Submits jobs, and reads which have run and which the broker still holds."""

import os

from redis import Redis
from rq import Queue, Retry


def connect(redis):
    return Queue(connection=Redis(redis, retry=None))


def add(queue, job):
    retry = Retry(max=3) if os.environ["RELIABLE"] == "1" else None
    queue.enqueue("rq_tasks.work", job, retry=retry)


def read(queue):
    return queue.connection.hvals("runs")


def pending(queue):
    # Listing the started jobs makes RQ retry or fail those whose worker has been silent for 90 s.
    ids = queue.started_job_registry.get_job_ids() + queue.intermediate_queue.get_job_ids()
    ids += queue.get_job_ids() + queue.scheduled_job_registry.get_job_ids()
    return [queue.fetch_job(one).args[0] for one in ids]
