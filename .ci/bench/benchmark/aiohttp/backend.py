"""An HTTP server that responds after 20 ms."""

import asyncio


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        while await reader.readuntil(b"\r\n\r\n"):
            await asyncio.sleep(0.02)
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
    except (OSError, EOFError):
        writer.close()


async def main() -> None:
    server = await asyncio.start_server(serve, port=8000)
    await server.serve_forever()


asyncio.run(main())
