"""The event loop under the supervisor's listeners, and TCP forwarding."""

import asyncio
import contextlib
import functools
import threading

from standin import timing

LOOPBACKS = ("127.0.0.1", "::1")


@functools.cache
def _loop():
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return loop


def listen(handler, address, port, tls=None):
    """Call `await handler(reader, writer)` for each connection. Raise OSError if the port is taken."""
    async def serve(reader, writer):
        with contextlib.suppress(OSError, asyncio.IncompleteReadError, asyncio.LimitOverrunError):
            await handler(reader, writer)
        writer.close()
    asyncio.run_coroutine_threadsafe(asyncio.start_server(serve, address, port, ssl=tls), _loop()).result()


async def splice(client, server):
    """Copy between two (reader, writer) pairs until one side closes."""
    async def copy(reader, writer):
        with contextlib.suppress(OSError):
            while data := await reader.read(1 << 16):
                writer.write(data)
                await writer.drain()
        writer.close()
    await asyncio.gather(copy(client[0], server[1]), copy(server[0], client[1]))


def forward(address, port, targets):
    """Forward each connection to the first (host, port) of `targets()` that accepts it."""
    async def handler(reader, writer):
        for target in targets():
            try:
                server = await asyncio.wait_for(asyncio.open_connection(*target), timing.CONNECT_TIMEOUT)
            except OSError:
                continue
            await splice((reader, writer), server)
            return
    listen(handler, address, port)
