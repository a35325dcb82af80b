"""The HTTP server of the Python entries. Like a web framework, it cancels a handler that exceeds its deadline."""

import asyncio
from collections.abc import Awaitable, Callable


async def serve(handle: Callable[[str, str], Awaitable[object]]) -> None:
    """Calls `handle` with the method and the last segment of the path. An exception becomes the status 500."""

    async def respond(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            method, path, *_ = (await reader.readuntil(b"\r\n\r\n")).decode().split()
            async with asyncio.timeout(0.9):
                status, body = "200 OK", str(await handle(method, path.rpartition("/")[2]))
        except Exception as error:
            status, body = "500 Internal Server Error", ascii(error)
        writer.write(f"HTTP/1.1 {status}\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n{body}".encode())
        writer.close()

    await (await asyncio.start_server(respond, "0.0.0.0", 8000)).serve_forever()
