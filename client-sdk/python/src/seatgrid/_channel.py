"""A gRPC channel that connects to whichever address of a host name answers first."""

import asyncio
import ipaddress
import socket
from collections import deque
from ssl import SSLContext
from typing import Any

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

    def data_received(self, data: bytes) -> None:
        if not self.has_answered:
            self.has_answered = True
            wake(self.settled)
        super().data_received(data)

    def connection_lost(self, exc: BaseException | None) -> None:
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
            return await super()._create_connection()
        found = await self._loop.getaddrinfo(self._name, self._port, type=socket.SOCK_STREAM)
        addresses = list(dict.fromkeys(_ip_address(entry[4]) for entry in found))
        self._slow.intersection_update(addresses)
        return await self._race(deque(sorted(addresses, key=self._slow.__contains__)))

    async def _race(self, waiting: deque[str]) -> H2Protocol:
        running: dict[asyncio.Task[H2Protocol], str] = {}
        failure: BaseException = OSError("the name has no address")
        try:
            while waiting or running:
                if waiting:
                    address = waiting.popleft()
                    running[asyncio.create_task(self._connect(address))] = address
                done, _ = await asyncio.wait(
                    running,
                    timeout=_STAGGER if waiting else None,
                    return_when=asyncio.FIRST_COMPLETED,
                )
                for task in done:
                    address = running.pop(task)
                    if (error := task.exception()) is None:
                        self._slow.discard(address)
                        return task.result()
                    failure = error
            raise failure
        finally:
            for task, address in running.items():
                self._slow.add(address)
                task.cancel()
                task.add_done_callback(_close_unused)

    async def _connect(self, address: str) -> H2Protocol:
        protocol = _Protocol(Handler(), self._config, self._h2_config)
        protocol.settled = self._loop.create_future()
        transport, _ = await self._loop.create_connection(
            lambda: protocol,
            address,
            self._port or 0,
            ssl=self._ssl,
            server_hostname=self._name if self._ssl else None,
        )
        try:
            await protocol.settled
        except asyncio.CancelledError:
            transport.abort()
            raise
        if not protocol.has_answered:
            raise ConnectionResetError(f"{address} closed the connection")
        return protocol


def _close_unused(task: asyncio.Task[H2Protocol]) -> None:
    if not task.cancelled() and task.exception() is None:
        task.result().processor.close()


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
