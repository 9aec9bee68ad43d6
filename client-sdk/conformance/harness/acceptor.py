"""A listening socket that leaves no accepted connection unhandled when it closes."""

import asyncio
import socket
from collections.abc import Callable

Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], None]


class Acceptor:
    """Passes each connection to a handler.

    If an `asyncio.Server` closes just after an accept, that connection stays open without a
    handler. Its client would see a silent node instead of a closed port.
    """

    def __init__(self, port: int, handle: Handler) -> None:
        self._handle, self._loop = handle, asyncio.get_running_loop()
        self._starting: set[asyncio.Task[None]] = set()
        self._socket = socket.create_server(("127.0.0.1", port))
        self._socket.setblocking(False)
        self._loop.add_reader(self._socket, self._accept)

    async def close(self) -> None:
        """Returns when the handler has got every accepted connection."""
        self._loop.remove_reader(self._socket)
        self._socket.close()
        await asyncio.gather(*self._starting)

    def _accept(self) -> None:
        try:
            connection, _ = self._socket.accept()
        except (BlockingIOError, ConnectionAbortedError):
            return
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        task = self._loop.create_task(self._start(connection))
        self._starting.add(task)
        task.add_done_callback(self._starting.discard)

    async def _start(self, connection: socket.socket) -> None:
        self._handle(*await asyncio.open_connection(sock=connection))
