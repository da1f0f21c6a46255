"""The workers' code. Replace the job with your own."""

import os
import time
import uuid

from redis import Redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry


def work(job):
    time.sleep(0.3)
    # Retry until the run is on record. Its unique id keeps a retry from counting as a second run.
    forever = Retry(ConstantBackoff(0.1), retries=-1)
    redis = Redis.from_url(os.environ["RQ_REDIS_URL"], retry=forever, socket_timeout=0.5)
    redis.hset("runs", uuid.uuid4().hex, job)
