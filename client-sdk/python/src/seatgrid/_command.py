"""A command that is ready to send."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Generic, TypeVar
from uuid import UUID

from google.protobuf.message import Message

from seatgrid._transport import Method

if TYPE_CHECKING:
    from seatgrid._session import Session

T_co = TypeVar("T_co", covariant=True)


# Not frozen, which would make it several times slower to build.
@dataclass(slots=True, eq=False)
class Command(Generic[T_co]):
    """Built by a function in `seatgrid.commands`. Sending it again is a retry."""

    trip: str
    # The remaining fields are internal.
    key: UUID | None
    messages: tuple[Message, ...] = field(repr=False)
    decode: Callable[["Command[Any]", Any], T_co] = field(repr=False)
    #: `None` for a `PipelineCommand`.
    method: Method[Any] | None = field(default=None, repr=False)
    #: The hold or block that the command acts on.
    subject: UUID | None = field(default=None, repr=False)
    #: The commands of a batch.
    parts: tuple["Command[Any]", ...] = field(default=(), repr=False)
    #: Whether `key` was generated and has been neither read nor sent, so a batch may replace it.
    is_provisional: bool = field(default=False, repr=False)
    #: For a hold: whether the SDK generated its id.
    has_generated_id: bool = field(default=False, repr=False)
    #: Whether every attempt is marked as resent, so that the node stores a refusal.
    final_refusal: bool = field(default=False, repr=False)
    #: See `Request`.
    has_layout_file: bool = field(default=False, repr=False)
    #: Completes `messages` before they are sent, with calls of its own.
    prepare: Callable[["Session"], Awaitable[None]] | None = field(default=None, repr=False)

    @property
    def id(self) -> UUID | None:
        """The idempotency key, or `None` if the node derives it from the other fields."""
        self.is_provisional = False
        return self.key
