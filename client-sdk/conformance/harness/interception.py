"""Faults for the attempts of one call. They spare other clients, so cases can run side by side."""

from typing import Self

from harness.link import CLIENT, Chunk, Link
from harness.proxy import Proxies
from harness.waiting import until


class Interception:
    """Finds the attempts of a call by a marker in its request, such as the name of its trip."""

    def __init__(self, proxies: Proxies, marker: str) -> None:
        self._proxies, self._marker = proxies, marker.encode()
        #: The connection of each attempt so far, and where its marker is in `Link.sent`.
        self.attempts: list[tuple[Link, int]] = []
        self._rule = proxies.keep_back(self._matches)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._proxies.release(self._rule)

    def has_reply(self) -> bool:
        """Whether a node has answered the first attempt."""
        if not self.attempts:
            return False
        link, offset = self.attempts[0]
        return link.has_reply(offset)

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
            self.attempts.append((chunk.link, offset))

    def _keeps_back(self, chunk: Chunk) -> bool:
        raise NotImplementedError


class DelayedAttempt(Interception):
    """Keeps back the first attempt, and what follows it on its connection."""

    def disconnect_client(self) -> None:
        """Makes the attempt a lost one. It stays on its way to the node."""
        link, offset = until(lambda: self.attempts)[0]
        until(lambda: link.has_whole_request(offset))
        self._proxies.call(link.disconnect_source)

    def deliver(self) -> None:
        """Returns when the node has answered the attempt, or has closed its connection."""
        if not self.attempts:
            return
        link, offset = self.attempts[0]
        # A client that reached its deadline while it was sending has left no attempt.
        if link.has_whole_request(offset):
            self._proxies.call(link.deliver_without_cancellations)
            until(lambda: self.has_reply() or link.has_target_closed)
        self._proxies.call(link.abort)

    def _keeps_back(self, chunk: Chunk) -> bool:
        is_first = bool(self.attempts) and chunk.link is self.attempts[0][0]
        return is_first and chunk.direction == "requests"


class LostReplies(Interception):
    """Keeps back the replies on every connection that has carried an attempt."""

    def cut(self) -> None:
        """Closes those connections, and ends the fault."""

        def cut() -> None:
            for link, _ in self.attempts:
                link.abort()
            self._proxies.end(self._rule)

        self._proxies.call(cut)

    def _keeps_back(self, chunk: Chunk) -> bool:
        return chunk.direction == "replies" and any(chunk.link is it for it, _ in self.attempts)
