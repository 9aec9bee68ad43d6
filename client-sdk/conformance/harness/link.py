"""One proxied TCP connection, and the rules that keep its bytes back."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from harness import http2

Direction = Literal["requests", "replies"]

#: The source of every connection that no node has opened.
CLIENT = 0


class Route(NamedTuple):
    #: The node that opened the connection, or `CLIENT`.
    source: int
    target: int
    #: The port that was dialled. "entry" is the balancer's.
    port: Literal["client", "peer", "entry"]


class Chunk(NamedTuple):
    route: Route
    direction: Direction
    #: Empty at the end of the stream.
    data: bytes
    link: "Link"


@dataclass(eq=False)
class Rule:
    """Keeps back the chunks that match. Later chunks in the same direction wait behind them."""

    matches: Callable[[Chunk], bool]
    #: How long each chunk waits. Without a delay, it waits until the rule ends.
    delay_s: float | None = None
    ended: asyncio.Event = field(default_factory=asyncio.Event)

    async def wait(self, read_at: float) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout_at(self.delay_s and read_at + self.delay_s):
                await self.ended.wait()


class Link:
    def __init__(self, route: Route, rules: list[Rule], to_source: asyncio.StreamWriter) -> None:
        self.route = route
        #: What was sent to a client port, including the bytes that were kept back or dropped.
        self.sent = bytearray()
        #: Likewise, what a node has sent to a client.
        self.replied = bytearray()
        #: How much of `sent` has reached the node.
        self._delivered = 0
        self.is_dropped = False
        self.has_target_closed = False
        self._rules, self._to_source, self._writers = rules, to_source, [to_source]
        self._pings_answered = 0

    async def run(self, from_source: asyncio.StreamReader, port: int) -> None:
        try:
            from_target, to_target = await asyncio.open_connection("127.0.0.1", port)
            self._writers.append(to_target)
            if not self._to_source.is_closing():
                await asyncio.gather(
                    self._copy(from_source, to_target, "requests"),
                    self._copy(from_target, self._to_source, "replies"),
                )
        except OSError:
            pass
        finally:
            self.abort()

    def abort(self) -> None:
        for writer in self._writers:
            writer.transport.abort()

    def disconnect_source(self) -> None:
        """The node notices this only after the bytes that are kept back."""
        self._to_source.transport.abort()

    def deliver_without_cancellations(self, stream: int) -> None:
        """Delivers the requests that are kept back, as if the client were still waiting for them.

        A node could otherwise drop a call before it has begun. Call `abort` before the rule ends.
        """
        sent = bytes(self.sent)
        end = b"" if http2.has_ended(sent, stream) else http2.end_of(stream)
        self._writers[-1].write(http2.without_cancellations(sent, self._delivered) + end)

    def drop(self) -> None:
        """Discards everything from now on, and tells neither side."""
        self.is_dropped = True
        self._pings_answered = len(http2.ping_replies(bytes(self.sent)))

    async def _copy(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, direction: Direction
    ) -> None:
        """Keeps reading during a fault, so that `sent` is up to date."""
        queue: asyncio.Queue[tuple[bytes, float, list[Rule]]] = asyncio.Queue()

        def enqueue(data: bytes) -> None:
            chunk = Chunk(self.route, direction, data, self)
            rules = [rule for rule in self._rules if rule.matches(chunk)]
            queue.put_nowait((data, asyncio.get_running_loop().time(), rules))

        async def deliver() -> None:
            while True:
                data, read_at, rules = await queue.get()
                for rule in rules:
                    await rule.wait(read_at)
                if not data:
                    break
                if not (self.is_dropped or writer.is_closing()):
                    writer.write(data)
                    if direction == "requests":
                        self._delivered += len(data)
            if not self.is_dropped:
                writer.close()

        delivering = asyncio.create_task(deliver())
        try:
            while data := await reader.read(1 << 16):
                self._record(direction, data)
                enqueue(data)
        finally:
            self.has_target_closed |= direction == "replies"
            enqueue(b"")
            await delivering

    def _record(self, direction: Direction, data: bytes) -> None:
        if direction == "requests" and self.route.port != "peer":
            self._record_request(data)
        elif direction == "replies" and self.route.source == CLIENT:
            self.replied += data

    def _record_request(self, data: bytes) -> None:
        self.sent += data
        if self.is_dropped:
            # Otherwise the keepalive would rescue a client that does not notice the silence.
            replies = http2.ping_replies(bytes(self.sent))
            self._to_source.write(b"".join(replies[self._pings_answered :]))
            self._pings_answered = len(replies)
