"""Enqueues jobs, and reports whether a job has ended. A failed job counts, because an operator can requeue it."""

import asyncio

from redis import Redis
from rq import Queue
from web import serve

queue = Queue(connection=Redis(host="db", socket_timeout=0.5), default_timeout=5)


async def handle(method: str, job: str) -> int:
    if method == "POST":
        queue.enqueue("math.sqrt", 4, job_id=job, result_ttl=-1)
        return 0
    return int(job in queue.finished_job_registry or job in queue.failed_job_registry)


asyncio.run(serve(handle))
