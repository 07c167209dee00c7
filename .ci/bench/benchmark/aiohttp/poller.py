"""Polls the backend with one session, in Python 3.6. Port 8000 reports whether the last poll succeeded."""

import asyncio

import aiohttp  # type: ignore[import-not-found]


async def poll(session: aiohttp.ClientSession) -> bool:
    try:
        async with session.get("http://backend:8000/", timeout=1) as response:
            body: bytes = await response.read()
    except Exception as error:
        print("poll failed:", repr(error), flush=True)
        return False
    return body == b"ok"


async def main() -> None:
    healthy = False

    async def report(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read(999)
        writer.write(b"HTTP/1.0 %d -\r\n\r\n" % (200 if healthy else 503))
        writer.close()

    await asyncio.start_server(report, port=8000)
    session = aiohttp.ClientSession()
    while True:
        healthy = await poll(session)
        await asyncio.sleep(0.5)


asyncio.get_event_loop().run_until_complete(main())
