"""Stores and reads the session of each user, and lists the reads that have returned something else."""

import asyncio

from redis.asyncio import Redis
from web import serve

redis = Redis(host="db", decode_responses=True)
wrong: list[str] = []


async def handle(method: str, user: str) -> str:
    if method == "GET":
        return "; ".join(wrong) or "none"
    await redis.set(f"session:{user}", user)
    if (session := await redis.get(f"session:{user}")) != user:
        wrong.append(f"user {user} got the session {session}")
    return "welcome"


asyncio.run(serve(handle))
