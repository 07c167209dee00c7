"""A profile service. Each command may wait 500 ms for Redis."""

import asyncio

from redis.asyncio import Redis
from redis.exceptions import RedisError

TIMEOUT = 0.5
cache: "Redis[bytes]" = Redis(host="redis")


async def profile(user: str) -> tuple[bytes, bytes]:
    """Returns the status and the body of the response."""
    try:
        await asyncio.wait_for(cache.set(user, f"profile of {user}", nx=True), TIMEOUT)
        body = await asyncio.wait_for(cache.get(user), TIMEOUT)
    except (OSError, RedisError) as error:
        print("request failed:", repr(error), flush=True)
        return b"503 Service Unavailable", b""
    if body is None:
        return b"404 Not Found", b""
    return b"200 OK", body


async def handle(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    request = await reader.readuntil(b"\r\n\r\n")
    path = request.decode().split()[1]
    status, body = await profile(path.strip("/"))
    writer.write(b"HTTP/1.0 %s\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))
    writer.close()


async def main() -> None:
    server = await asyncio.start_server(handle, port=8000)
    await server.serve_forever()


asyncio.run(main())
