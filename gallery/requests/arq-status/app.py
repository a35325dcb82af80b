"""Enqueues jobs, and reports their status. `Worker` has the settings of the worker."""

import asyncio

from arq.connections import ArqRedis, RedisSettings
from arq.jobs import Job
from web import serve

redis = ArqRedis(host="db")


async def export(_context: dict) -> str:
    return "exported"


class Worker:
    functions = [export]
    redis_settings = RedisSettings(host="db")


async def handle(method: str, job: str) -> str:
    if method == "POST":
        await redis.enqueue_job("export", _job_id=job)
        return "accepted"
    return (await Job(job, redis).status()).value


if __name__ == "__main__":
    asyncio.run(serve(handle))
