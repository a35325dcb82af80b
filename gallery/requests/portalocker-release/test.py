"""A job may fail to take or keep its lock, but most of five runs succeed."""
import contextlib, os, time
import portalocker, redis

lock = portalocker.RedisLock("job", connection=redis.Redis.from_url(os.environ["REDIS_URL"]))
succeeded = 0
for _ in range(5):
    # portalocker reports a lost lock with KeyboardInterrupt.
    with contextlib.suppress(redis.RedisError, portalocker.LockException, KeyboardInterrupt):
        with lock:
            time.sleep(0.5)
        succeeded += 1
assert succeeded >= 3, "the lock stays unusable"
