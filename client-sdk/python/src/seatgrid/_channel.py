"""A gRPC channel that connects to whichever address of a host name answers first."""

import asyncio
import ipaddress
import socket
from collections import deque
from ssl import SSLContext
from typing import Any, cast

from grpclib.client import Channel, Handler
from grpclib.config import Configuration
from grpclib.protocol import H2Protocol

from seatgrid._tasks import wake

# The time that an address has before the next one is tried beside it, as in RFC 8305.
_STAGGER = 0.25


class _Protocol(H2Protocol):
    """Reports the server's first bytes, because a host can accept a connection and then hang."""

    #: Completes with the first bytes, or when the connection ends.
    settled: asyncio.Future[None]
    has_answered = False
    _transport: asyncio.Transport | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        super().connection_made(transport)

    def abort(self) -> None:
        """Does not wait for TLS to end, because the client's event loop may be about to stop."""
        if self._transport is not None:
            self._transport.abort()

    def discard(self, connecting: asyncio.Task[None]) -> None:
        """Closes the connection of a task that has lost the race."""
        if not connecting.cancelled():
            # Otherwise asyncio logs the failure as unhandled.
            connecting.exception()
        self.abort()

    def data_received(self, data: bytes) -> None:
        if not self.has_answered:
            self.has_answered = True
            wake(self.settled)
        super().data_received(data)

    def connection_lost(self, exc: BaseException | None) -> None:
        self._transport = None
        wake(self.settled)
        super().connection_lost(exc)


class RacingChannel(Channel):
    """grpclib tries addresses in turn, so one that drops packets would use up all the time."""

    def __init__(
        self, host: str, port: int, ssl: SSLContext | None, config: Configuration, slow: set[str]
    ) -> None:
        """`slow` has the addresses that lost their last race. Channels to one host share it."""
        super().__init__(host, port, ssl=ssl, config=config)
        self._name, self._slow = host, slow

    async def _create_connection(self) -> H2Protocol:
        if _is_ip_address(self._name):
            protocol = self._new_protocol()
            await self._open(self._name, protocol)
            return protocol
        found = await self._loop.getaddrinfo(self._name, self._port, type=socket.SOCK_STREAM)
        addresses = list(dict.fromkeys(_ip_address(entry[4]) for entry in found))
        self._slow.intersection_update(addresses)
        return await self._race(deque(sorted(addresses, key=self._slow.__contains__)))

    async def _race(self, waiting: deque[str]) -> H2Protocol:
        running: dict[asyncio.Task[None], tuple[str, _Protocol]] = {}
        failure: BaseException = OSError("the name has no address")
        try:
            while waiting or running:
                if waiting:
                    address = waiting.popleft()
                    protocol = self._new_protocol()
                    task = asyncio.create_task(self._connect(address, protocol))
                    running[task] = address, protocol
                done, _ = await asyncio.wait(
                    running,
                    timeout=_STAGGER if waiting else None,
                    return_when=asyncio.FIRST_COMPLETED,
                )
                for task in done:
                    address, protocol = running.pop(task)
                    if (error := task.exception()) is None:
                        self._slow.discard(address)
                        return protocol
                    failure = error
            raise failure
        finally:
            for task, (address, protocol) in running.items():
                self._slow.add(address)
                task.cancel()
                task.add_done_callback(protocol.discard)

    def _new_protocol(self) -> _Protocol:
        protocol = _Protocol(Handler(), self._config, self._h2_config)
        protocol.settled = self._loop.create_future()
        return protocol

    async def _open(self, address: str, protocol: _Protocol) -> None:
        try:
            await self._loop.create_connection(
                lambda: protocol,
                address,
                self._port or 0,
                ssl=self._ssl,
                server_hostname=self._name if self._ssl else None,
            )
        except asyncio.CancelledError:
            # If the handshake has just ended, asyncio would wait for the server to close too.
            protocol.abort()
            raise

    async def _connect(self, address: str, protocol: _Protocol) -> None:
        await self._open(address, protocol)
        await protocol.settled
        if not protocol.has_answered:
            raise ConnectionResetError(f"{address} closed the connection")


def _is_ip_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def _ip_address(socket_address: tuple[Any, ...]) -> str:
    """A link-local IPv6 address includes its interface."""
    scope = socket_address[3] if len(socket_address) == 4 else 0
    return f"{socket_address[0]}%{scope}" if scope else str(socket_address[0])
