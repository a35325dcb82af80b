"""Stores orders through a pool that checks each connection before it lends it."""

import asyncio

from psycopg_pool import AsyncConnectionPool as Pool
from web import serve

pool = Pool("postgres://postgres@db/postgres", min_size=1, check=Pool.check_connection, open=False)


async def handle(_method: str, order: str) -> str:
    async with pool.connection() as connection:
        await connection.execute("INSERT INTO orders VALUES (%s)", [order])
    return "stored"


async def main() -> None:
    await pool.open(wait=True)
    await serve(handle)


asyncio.run(main())
