"""A periodic job runs three times in three minutes, if a stopped worker is restarted."""
import asyncio, os, procrastinate

connector = procrastinate.PsycopgConnector(kwargs={"connect_timeout": 5})
app, runs = procrastinate.App(connector=connector), []

@app.periodic(cron="* * * * * */10")
@app.task(name="tick")
async def tick(timestamp):
    runs.append(timestamp)
    if len(runs) == 3:
        os._exit(0)

async def supervise():
    await app.open_async()
    while True:
        await asyncio.gather(app.run_worker_async(), asyncio.sleep(1), return_exceptions=True)

if __name__ == "__main__":
    asyncio.run(asyncio.wait_for(supervise(), timeout=180))
