"""A transaction may fail, but one of five attempts succeeds."""
import asyncio, contextlib, os
from tortoise import Tortoise, transactions

async def main():
    os.environ["PGCONNECT_TIMEOUT"] = "5"
    url = os.environ["DATABASE_URL"].replace("postgres:", "psycopg:")
    await Tortoise.init(db_url=url, modules={"models": []})
    for _ in range(5):
        with contextlib.suppress(Exception):
            async with transactions.in_transaction() as connection:
                await connection.execute_query("SELECT 1")
            break
        await asyncio.sleep(1)
    else:
        raise AssertionError("transactions never succeed again")
    await Tortoise.close_connections()

asyncio.run(main())
