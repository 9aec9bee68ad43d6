"""The API's enums. A test compares them with the .proto files."""

from enum import Enum, IntFlag
from typing import Self


class _WireEnum(Enum):
    """Reads a value that only a newer node knows as UNSPECIFIED."""

    @classmethod
    def _missing_(cls, value: object) -> Self | None:
        return cls(0) if isinstance(value, int) else None


class Code(_WireEnum):
    """The cause of an error."""

    UNSPECIFIED = 0
    SEAT_TAKEN = 1
    INSUFFICIENT_STOCK = 2
    NOT_ADJACENT = 3
    MAX_PER_BUYER_EXCEEDED = 4
    MAX_PER_HOLD_EXCEEDED = 5
    BUYER_REQUIRED = 6
    SALE_NOT_OPEN = 7
    SALE_CLOSED = 8
    TRIP_FROZEN = 9
    NO_BOARDING = 10
    NO_ALIGHTING = 11
    TRIP_EXISTS = 12
    TRIP_NOT_FOUND = 13
    UNKNOWN_SEAT = 14
    UNKNOWN_ZONE = 15
    WRONG_ZONE = 16
    UNKNOWN_HOLD = 17
    UNKNOWN_BLOCK = 18
    HOLD_EXPIRED = 19
    HOLD_RELEASED = 20
    HOLD_CONFIRMED = 21
    HOLD_CANCELLED = 22
    HOLD_LOST = 23
    HOLD_FENCED = 24
    HOLD_NOT_CONFIRMED = 25
    HOLD_CAP_REACHED = 26
    NOT_IN_HOLD = 27
    ID_REUSED = 28
    NOT_ENTITLED = 29
    WRONG_CHANNEL = 30
    BOOKINGS_AFFECTED = 31
    VERSION_MISMATCH = 32
    CURSOR_EXPIRED = 33
    GROUP_FENCED = 34
    MEMBERSHIP_REFUSED = 35
    WAITLIST_FULL = 36
    CLASS_CLOSED = 37
    SELECTION_RULE = 38
    NOT_SUPPORTED = 39
    INVALID_ARGUMENT = 40
    INVALID_LEGS = 41
    INVALID_TTL = 42
    INVALID_QUANTITY = 43
    INVALID_LAYOUT = 44
    INVALID_TRIP = 45
    DUPLICATE_SEAT = 46
    BATCH_INVALID = 47
    TOO_LARGE = 48
    UNKNOWN_CLASS = 49
    UNKNOWN_SEASON = 50
    NAMES_CHANGED = 51
    CLUSTER_CLOSED = 52
    OVERLOADED = 60
    NOT_LEADER = 61
    UNAVAILABLE = 62
    DEADLINE_EXCEEDED = 63
    UNKNOWN_OUTCOME = 64
    TRIP_FENCED = 65
    INTERNAL = 66
    SHUTTING_DOWN = 67
    PERMISSION_DENIED = 68
    UNAUTHENTICATED = 69
    QUOTA_EXCEEDED = 70
    HISTORY_CHANGED = 71
    TRIP_DAMAGED = 72


class SaleStatus(_WireEnum):
    """Whether a ride can be held."""

    UNSPECIFIED = 0
    OPEN = 1
    NOT_YET_OPEN = 2
    FROZEN = 3
    CLOSED = 4
    CANCELLED = 5


class SeatState(_WireEnum):
    """The state of a seat on a leg."""

    UNSPECIFIED = 0
    FREE = 1
    HELD = 2
    PAYING = 3
    SOLD = 4
    BLOCKED = 5


class HoldState(_WireEnum):
    """The state of a hold. CONFIRMED makes it a booking."""

    UNSPECIFIED = 0
    HELD = 1
    PAYING = 2
    CONFIRMED = 3
    RELEASED = 4
    EXPIRED = 5
    CANCELLED = 6


class ChangeKind(_WireEnum):
    """The type of a change to a seat map."""

    UNSPECIFIED = 0
    OPENED = 1
    HELD = 2
    EXTENDED = 3
    PAYMENT_BEGUN = 4
    CONFIRMED = 5
    RELEASED = 6
    EXPIRED = 7
    CANCELLED = 8
    SWAPPED_OUT = 9
    BLOCKED = 10
    UNBLOCKED = 11
    FROZEN = 12
    THAWED = 13
    CLOSED = 14
    REACQUIRED = 15
    SWAPPED_IN = 16
    UPDATED = 17
    TRIP_CANCELLED = 18
    TRANSFERRED = 19
    ARCHIVED = 20
    DELETED = 21
    WAITLIST_JOINED = 22
    WAITLIST_OFFERED = 23
    WAITLIST_LEFT = 24
    WAITLIST_DROPPED = 25


class LatePolicy(_WireEnum):
    """How to handle a confirm that arrives after its hold has expired."""

    UNSPECIFIED = 0
    REFUSE = 1
    REACQUIRE = 2


class LeftReason(_WireEnum):
    """Why `rebook` has left a booking on its trip."""

    UNSPECIFIED = 0
    #: No target serves its ride, or those that do leave before the party can board.
    NOT_SERVED = 1
    #: No target has places for the whole party and its needs.
    NO_ROOM = 2
    #: Its payment is in progress. Call again once it is confirmed.
    NOT_CONFIRMED = 3
    #: It kept changing during the call, or a trip was unavailable. Call again.
    TRY_AGAIN = 4


class SaleAction(_WireEnum):
    """Pauses, resumes or permanently closes the sale of a trip."""

    UNSPECIFIED = 0
    FREEZE = 1
    THAW = 2
    CLOSE = 3


class ShapeKind(_WireEnum):
    """What a shape in a layout shows. UNSPECIFIED is any other area, such as a bar or pitch."""

    UNSPECIFIED = 0
    STAGE = 1
    TABLE = 2
    STANDING = 3
    TEXT = 4


class Attribute(IntFlag):
    """Properties of a seat. Combine them with `|`."""

    NONE = 0
    WINDOW = 1 << 0
    AISLE = 1 << 1
    TABLE = 1 << 2
    ACCESSIBLE = 1 << 3
    COMPANION = 1 << 4
    WOMEN_ONLY = 1 << 5
    BERTH_UPPER = 1 << 6
    BERTH_MIDDLE = 1 << 7
    BERTH_LOWER = 1 << 8
    QUIET = 1 << 9
    POWER = 1 << 10
    LEGROOM = 1 << 11
    RESTRICTED_VIEW = 1 << 12
    FORWARD = 1 << 13
    BACKWARD = 1 << 14
    FAMILY = 1 << 15
