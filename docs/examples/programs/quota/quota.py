"""Credits that users spend, stored in Redis."""

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

# Recent versions of redis-py retry by default.
pool = redis.ConnectionPool(retry=Retry(NoBackoff(), 3), retry_on_error=[redis.ConnectionError])
client = redis.Redis(connection_pool=pool)


def grant(user: str, amount: int) -> None:
    client.set(f"granted:{user}", amount)
    client.delete(f"spent:{user}")


def spend(user: str, order: str, amount: int) -> None:
    client.hincrby(f"spent:{user}", order, amount)


def balance(user: str) -> int:
    granted = int(client.get(f"granted:{user}") or 0)
    return granted - sum(int(amount) for amount in client.hvals(f"spent:{user}"))
