"""The workers' code. Replace the job and the settings with your own."""

import os
import time
import uuid

from celery import Celery
from redis import Redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry

app = Celery(broker=os.environ["REDIS_URL"])
if os.environ["RELIABLE"] == "1":
    app.conf.task_acks_late = True
    # By default, an unacknowledged job is delivered again only after an hour.
    app.conf.broker_transport_options = {
        "visibility_timeout": 2,
        "unacked_restore_interval": 1,
        "unacked_restore_throttle": 1,
        "unacked_mutex_expire": 2,
    }


@app.task(name="work")
def work(job):
    time.sleep(0.3)
    # Retry until the run is on record. Its unique id keeps a retry from counting as a second run.
    forever = Retry(ConstantBackoff(0.1), retries=-1)
    redis = Redis.from_url(os.environ["REDIS_URL"], retry=forever, socket_timeout=0.5)
    redis.hset("runs", uuid.uuid4().hex, job)
