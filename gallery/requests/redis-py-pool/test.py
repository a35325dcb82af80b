"""A command may fail, but one of five attempts succeeds."""
import asyncio, contextlib, os
import redis.asyncio as redis

async def main():
    url = os.environ["REDIS_URL"]
    pool = redis.BlockingConnectionPool.from_url(url, timeout=None, socket_timeout=5)
    client = redis.Redis(connection_pool=pool)
    for _ in range(5):
        with contextlib.suppress(redis.RedisError):
            return await client.set("greeting", "hello")
        await asyncio.sleep(1)
    raise AssertionError("commands never succeed again")

asyncio.run(main())
