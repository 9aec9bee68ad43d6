"""HTTP/2 connections, and their replacement when they fall silent. Failures are `AttemptError`s."""

import asyncio
import math
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from typing import TypeVar
from weakref import WeakSet

from google.protobuf.message import Message
from grpclib.client import Stream
from grpclib.exceptions import GRPCError

from seatgrid._failure import AttemptError, lost
from seatgrid._options import Options
from seatgrid._transport import Address, Dialer, Metadata, Method, close_channel, from_status

R = TypeVar("R", bound=Message)


class Connection:
    """One connection, which opens on first use.

    Its methods must run in a task of their own, for the reason that `race` gives.
    """

    def __init__(self, address: Address, dialer: Dialer, options: Options) -> None:
        self.address = address
        #: When it last delivered a reply. Topology responses do not count.
        self.replied_at = -math.inf
        #: Whether it was silent during an attempt, and has delivered no reply since.
        self.is_suspect = False
        #: Whether it gets no new calls, and closes when the present ones have ended.
        self.is_retired = False
        #: Whether a topology request is in flight.
        self.is_polled = False
        #: Limits the forwarded commands in flight, and counts those that wait.
        self.window, self.waiting = asyncio.Semaphore(int(options.window)), 0
        self._loop = asyncio.get_running_loop()
        self.created_at = self._loop.time()
        self._dialer, self._connect_timeout = dialer, options.connect_timeout
        self._channel = dialer.channel(address)
        self._streams = 0

    def note_reply(self) -> None:
        self.replied_at, self.is_suspect = self._loop.time(), False

    def retire(self) -> None:
        self.is_retired = True
        if not self._streams:
            self.close()

    def close(self) -> None:
        self.is_retired = True
        close_channel(self._channel)

    async def unary(
        self,
        method: Method[R],
        requests: Sequence[Message],
        timeout: float,
        metadata: Metadata | None = None,
        on_send: Callable[[], None] = lambda: None,
    ) -> R:
        """Calls `on_send` just before the first request leaves the client."""
        started_at = self._loop.time()
        try:
            async with self.stream(method, timeout, metadata) as stream:
                async with asyncio.timeout(self._connect_timeout):
                    await stream.send_request()
                on_send()
                for number, request in enumerate(requests, 1):
                    await stream.send_message(request, end=number == len(requests))
                response = await stream.recv_message()
        except AttemptError as failure:
            self.is_suspect |= failure.is_lost and self.replied_at < started_at
            raise
        if response is None:
            raise lost(f"{self.address} sent no response", sent=True)
        return response

    @asynccontextmanager
    async def stream(
        self,
        method: Method[R],
        timeout: float | None = None,
        metadata: Metadata | None = None,
    ) -> AsyncIterator[Stream[Message, R]]:
        """Without `metadata`, the node does not forward the call."""
        stream = self._channel.request(
            f"/seatgrid.v1.{method.name}",
            method.cardinality,
            Message,
            method.response,
            timeout=timeout,
            metadata=metadata or self._dialer.metadata(),
        )
        self._streams += 1
        try:
            async with stream:
                yield stream
        except AttemptError:
            raise
        except GRPCError as error:
            raise from_status(error, stream, method.name) from None
        except TimeoutError:
            raise lost(f"{self.address} timed out", sent=stream.peer is not None) from None
        except Exception as error:
            # grpclib and h2 raise many types for a broken connection, even AssertionError.
            self.is_retired = True
            message = f"{self.address}: {str(error) or type(error).__name__}"
            raise lost(message, sent=stream.peer is not None) from None
        finally:
            self._streams -= 1
            if self.is_retired and not self._streams:
                self.close()


class Connections:
    """The connections to one address: the current one, and those that it has replaced."""

    def __init__(self, address: Address, dialer: Dialer, options: Options) -> None:
        self._settings = address, dialer, options
        self._current: Connection | None = None
        self._all: WeakSet[Connection] = WeakSet()

    def open(self) -> Connection:
        """An additional connection. The caller retires it."""
        connection = Connection(*self._settings)
        self._all.add(connection)
        return connection

    def current(self) -> Connection:
        if self._current is None or self._current.is_retired:
            self._current = self.open()
        return self._current

    def for_attempt(self) -> Connection:
        """The current connection, after replacing it if it was silent."""
        if self._current is not None and self._current.is_suspect:
            self._current.retire()
        return self.current()

    def retire_if_unproven(self, since: float) -> None:
        """Retires the current connection, unless it was created or has delivered a reply since."""
        if (it := self._current) is not None and max(it.created_at, it.replied_at) < since:
            it.retire()

    def close(self) -> None:
        for connection in self._all:
            connection.close()
