"""An event loop whose clock advances only when nothing else can happen.

Its connections are socket pairs, which deliver at once. A test therefore has the same result on a
busy machine, and can assert exact times and counts.
"""

import asyncio
import selectors
import socket
from types import SimpleNamespace
from unittest.mock import patch

_TIME_LIMIT = 3600


class _Selector(selectors.DefaultSelector):
    now = 0.0

    def select(self, timeout=None):
        events = super().select(0)
        if not events:
            assert timeout is not None, "every task waits for ever"
            self.now += timeout
        return events


class VirtualLoop(asyncio.SelectorEventLoop):
    def __init__(self):
        self._clock = _Selector()
        super().__init__(self._clock)
        #: For each port, the coroutine function that takes the server's end of a connection.
        self.listeners = {}

    def time(self):
        return self._clock.now

    async def create_connection(self, protocol_factory, host, port, **_):
        if port not in self.listeners:
            raise ConnectionRefusedError(f"nothing listens on {host}:{port}")
        client, server = socket.socketpair()
        try:
            await self.listeners[port](server)
        except BaseException:
            client.close()
            server.close()
            raise
        return await super().create_connection(protocol_factory, sock=client)


def now():
    """In seconds, without rounding errors."""
    return round(asyncio.get_running_loop().time(), 6)


async def idle():
    """Returns when everything that needs no time has happened."""
    await asyncio.sleep(1e-7)


def run(coroutine):
    async def limited():
        async with asyncio.timeout(_TIME_LIMIT):
            return await coroutine

    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        clock = SimpleNamespace(monotonic=runner.get_loop().time)
        with (
            patch("grpclib.metadata.time", clock),
            patch("grpclib.protocol.time", clock),
            patch("seatgrid._retry.time", clock),
        ):
            return runner.run(limited())
