"""Faults for the attempts of one call. They spare other clients, so cases can run side by side."""

from dataclasses import dataclass
from typing import Self

from harness import http2
from harness.link import CLIENT, Chunk, Link
from harness.proxy import Proxies
from harness.waiting import until


@dataclass(frozen=True)
class Attempt:
    link: Link
    #: Where its marker is in `Link.sent`, and the length of `Link.replied` at that time.
    offset: int
    replied_before: int

    @property
    def stream(self) -> int | None:
        """None until the frame with the marker is complete."""
        return http2.stream_at(bytes(self.link.sent), self.offset)

    def is_whole(self, is_upload: bool) -> bool:
        check = http2.has_ended if is_upload else http2.has_whole_messages
        return self.stream is not None and check(bytes(self.link.sent), self.stream)

    def has_reply(self) -> bool:
        replied, stream = bytes(self.link.replied), self.stream
        return stream is not None and http2.has_reply(replied, stream, self.replied_before)


class Interception:
    """Finds the attempts of a call by a marker in its request, such as the name of its trip."""

    def __init__(self, proxies: Proxies, marker: str) -> None:
        self._proxies, self._marker = proxies, marker.encode()
        self.attempts: list[Attempt] = []
        self._rule = proxies.keep_back(self._matches)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._proxies.release(self._rule)

    def is_answered(self) -> bool:
        """Whether a node has answered the first attempt, or no longer can."""
        if not self.attempts:
            return False
        return self.attempts[0].has_reply() or self.attempts[0].link.has_target_closed

    def _matches(self, chunk: Chunk) -> bool:
        if chunk.route.source != CLIENT:
            return False
        if chunk.direction == "requests":
            self._note_attempt(chunk)
        return self._keeps_back(chunk)

    def _note_attempt(self, chunk: Chunk) -> None:
        sent = chunk.link.sent
        # The marker can begin in the previous chunk.
        start = max(0, len(sent) - len(chunk.data) - len(self._marker) + 1)
        if (offset := sent.find(self._marker, start)) >= 0:
            self.attempts.append(Attempt(chunk.link, offset, len(chunk.link.replied)))

    def _keeps_back(self, chunk: Chunk) -> bool:
        raise NotImplementedError


class DelayedAttempt(Interception):
    """Keeps back the first attempt, and what follows it on its connection.

    Of an upload it keeps back only the end, because flow control would stop the client earlier.
    """

    def __init__(self, proxies: Proxies, marker: str, is_upload: bool = False) -> None:
        self._is_upload = is_upload
        super().__init__(proxies, marker)

    def disconnect_client(self) -> None:
        """Makes the attempt a lost one. It stays on its way to the node."""
        first = until(lambda: self.attempts)[0]
        # A node can refuse an upload before its end.
        until(lambda: first.is_whole(self._is_upload) or first.has_reply())
        self._proxies.call(first.link.disconnect_source)

    def deliver(self) -> None:
        """Returns when the node has answered the attempt, or has closed its connection."""
        if not self.attempts:
            return
        first = self.attempts[0]
        # A client that reached its deadline while it was sending has left no attempt.
        if first.is_whole(self._is_upload):
            self._proxies.call(first.link.deliver_without_cancellations, first.stream)
            until(self.is_answered)
        self._proxies.call(first.link.abort)

    def _keeps_back(self, chunk: Chunk) -> bool:
        is_first = bool(self.attempts) and chunk.link is self.attempts[0].link
        if not is_first or chunk.direction != "requests":
            return False
        return not self._is_upload or self.attempts[0].is_whole(is_upload=True)


class LostReplies(Interception):
    """Keeps back the replies on every connection that has carried an attempt."""

    def cut(self) -> None:
        """Closes those connections, and ends the fault."""

        def cut() -> None:
            for attempt in self.attempts:
                attempt.link.abort()
            self._proxies.end(self._rule)

        self._proxies.call(cut)

    def _keeps_back(self, chunk: Chunk) -> bool:
        return chunk.direction == "replies" and any(chunk.link is it.link for it in self.attempts)
