"""What a call sends, and each time that it sends it."""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

from google.protobuf.message import Message

from seatgrid._connection import Connection
from seatgrid._failure import AttemptError
from seatgrid._tasks import wake
from seatgrid._transport import Method


@dataclass(slots=True)
class Request:
    """What all attempts of a call have in common."""

    #: A trip, or the number of a shard.
    target: str | int
    messages: Sequence[Message]
    #: `None` for a `PipelineCommand`.
    method: Method[Any] | None
    is_read: bool = False
    #: For a call that is slow by nature: the time after which an attempt is overdue.
    slow_timeout: float | None = None
    #: Whether an attempt on a silent connection still gets the whole attempt timeout.
    avoids_overlap: bool = False
    #: Whether any replica may answer.
    is_for_any_replica: bool = False
    #: Whether the node waits for changes before it answers.
    is_poll: bool = False
    #: Whether it carries a layout file, which a node of release 0.5.0 refuses without the cause.
    has_layout_file: bool = False
    #: Whether the first attempt is marked as resent too, so that the node stores a refusal.
    final_refusal: bool = False
    #: Whether an earlier call with this command ended with an unknown outcome.
    follows_lost_call: bool = False
    #: Whether an attempt of this call may have executed without a reply. The call sets it.
    has_lost_attempt: bool = False
    #: The rest is set when the call starts.
    deadline: float = 0.0
    traceparent: str = ""

    @property
    def is_once(self) -> bool:
        return self.method is not None and self.method.is_once

    @property
    def is_in_doubt(self) -> bool:
        """Whether an attempt that is no longer open can still arrive, or has executed."""
        return self.follows_lost_call or self.has_lost_attempt


@dataclass(slots=True, eq=False)
class Attempt:
    """It is open until it gets a reply, its connection breaks or its call ends."""

    request: Request
    is_forwarded: bool
    is_resent: bool
    #: When it was sent, or until then when it was created.
    since: float
    #: Wakes the call when the attempt ends.
    waiter: asyncio.Future[None]
    connection: Connection = field(init=False)
    #: Takes it out of the task or pipeline that carries it.
    withdraw: Callable[["Attempt"], object] = field(init=False)
    #: Its tag in a pipeline, once it is sent.
    tag: int = -1
    is_open: bool = True
    is_sent: bool = False
    #: Whether it waits for room in the window.
    is_queued: bool = False
    reply: object = None
    failure: AttemptError | None = None

    def note_sent(self) -> None:
        self.since, self.is_sent = self.waiter.get_loop().time(), True

    def end(self, reply: object = None, failure: AttemptError | None = None) -> None:
        if self.is_open:
            self.reply, self.failure, self.is_open = reply, failure, False
            wake(self.waiter)

    def abandon(self) -> None:
        """An attempt that is not sent yet will never be sent."""
        if self.is_open:
            self.is_open = False
            self.withdraw(self)
