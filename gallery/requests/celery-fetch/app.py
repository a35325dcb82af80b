"""Ships orders in a Celery task, with the documented settings for tasks that must survive their worker."""

import asyncio

from celery import Celery
from redis import Redis
from web import serve

redis = Redis(host="db", socket_timeout=2)
jobs = Celery("shop", broker="redis://db")
jobs.conf.update(
    task_acks_late=True,
    task_reject_on_worker_lost=True,
    broker_transport_options={"visibility_timeout": 5, "unacked_mutex_expire": 5},
    worker_enable_remote_control=False,
)


@jobs.task(name="ship", autoretry_for=(Exception,), max_retries=None, default_retry_delay=1)
def ship(order: str) -> None:
    redis.incr(f"shipped:{order}")


async def handle(_method: str, order: str) -> str:
    ship.delay(order)
    return "accepted"


if __name__ == "__main__":
    asyncio.run(serve(handle))
