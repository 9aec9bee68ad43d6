"""A client's settings."""

import math
from dataclasses import dataclass, field
from os import PathLike

from seatgrid._arguments import check
from seatgrid._errors import invalid

_MAX_WINDOW = 8192


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    """Times are in seconds. The defaults suit a booking service near its cluster."""

    #: Total time for a call, including retries. `call_deadline` sets another for some calls.
    deadline: float = 5.0
    #: The longest wait before another attempt is sent. The earlier one stays open.
    attempt_timeout: float = 1.0
    #: Time to open a connection and get its first response.
    connect_timeout: float = 2.0
    #: Commands in flight per connection, up to 8,192. Further commands wait.
    window: int = 2048
    #: Commands that may wait per connection. Further commands back off and fail as overloaded.
    max_waiting: int = 65_536
    #: Limits calls to this `Client.history`. After a restore they fail with HISTORY_CHANGED.
    history: int | None = None
    #: How long `close` waits for open guards.
    close_timeout: float = 30.0
    #: Lets an `inventory-admin` hold, confirm and cancel while a restored cluster is closed.
    while_closed: bool = False

    def __post_init__(self) -> None:
        for name in ("deadline", "attempt_timeout", "connect_timeout", "max_waiting"):
            check(name, getattr(self, name), float)
            if not 0 < getattr(self, name) < math.inf:
                raise invalid(name, "must be positive and finite")
        check("close_timeout", self.close_timeout, float)
        if not 0 <= self.close_timeout < math.inf:
            raise invalid("close_timeout", "must be finite and not negative")
        check("while_closed", self.while_closed, bool)
        check("window", self.window, float)
        if not 1 <= self.window <= _MAX_WINDOW:
            raise invalid("window", f"must be 1 to {_MAX_WINDOW}")
        if self.history is not None and (type(self.history) is not int or self.history < 0):
            raise invalid("history", "must be a history id")


@dataclass(frozen=True, slots=True)
class Credentials:
    """Makes every connection use TLS 1.3. Files are PEM, and are read again once replaced."""

    ca_file: str | PathLike[str]
    cert_file: str | PathLike[str] | None = None
    #: Not needed if `cert_file` also contains the key.
    key_file: str | PathLike[str] | None = None
    #: A bearer token. It takes precedence over the certificate.
    token: str | None = field(default=None, repr=False)
