"""The Python client for a Seatgrid cluster: `Client` blocks, `AsyncClient` uses asyncio.

PYTEST_DONT_REWRITE: pytest would otherwise warn if this package, which ships a plugin, is imported
before it starts.
"""

from seatgrid import commands
from seatgrid._async_client import AsyncClient
from seatgrid._availability import Availability
from seatgrid._blocking import Consumer, Delivery, HoldGuard, Tail, Watch
from seatgrid._bundles import (
    AddedSeasonTrip,
    Bundle,
    BundleRef,
    Season,
    SeasonAvailability,
    SeasonZone,
    UnservedTicket,
)
from seatgrid._client import Client
from seatgrid._command import Command
from seatgrid._consumer import AsyncConsumer
from seatgrid._deadline import call_deadline
from seatgrid._definition import (
    Channel,
    FareClass,
    SaleRules,
    Stop,
    TripDefinition,
    TripUpdate,
)
from seatgrid._departures import Departure
from seatgrid._enquiries import ClassPlaces, Enquiry, EnquiryAnswer, ZonePlaces
from seatgrid._enums import (
    Attribute,
    ChangeKind,
    Code,
    HoldState,
    LatePolicy,
    LeftReason,
    SaleAction,
    SaleStatus,
    SeatState,
    ShapeKind,
)
from seatgrid._errors import (
    CursorExpiredError,
    InternalError,
    InvalidRequestError,
    LayoutError,
    OverloadedError,
    RefusedError,
    SeatgridError,
    UnavailableError,
    UnknownOutcomeError,
)
from seatgrid._feed import AsyncTail, FeedBatch, FeedChange, FeedStart, GroupState, ShardFeed
from seatgrid._geometry import Geometry, Section, Shape
from seatgrid._guard import AsyncHoldGuard
from seatgrid._ids import new_id
from seatgrid._layout import Layout, Place, Row, Zone
from seatgrid._lease import AsyncDelivery
from seatgrid._loading import BookingToLoad, Loaded, SegmentToLoad
from seatgrid._manifest import Manifest
from seatgrid._names import NameMapping
from seatgrid._options import Credentials, Options
from seatgrid._pages import AsyncPages
from seatgrid._patches import NewBlock, StopPatch
from seatgrid._plan import (
    AllocationChange,
    ClassCarryOver,
    Move,
    Retiming,
    UnitChange,
    UpdatePlan,
    WaitlistChange,
)
from seatgrid._progress import TripProgress
from seatgrid._rebooking import NewRide, Rebooked, Rebooking
from seatgrid._results import (
    Batched,
    Blocked,
    BlockingSeat,
    Changed,
    Confirmed,
    Done,
    ExchangeLinks,
    Extended,
    Held,
    HoldPlaces,
    HoldRef,
    Joined,
    Legs,
    MissingPlaces,
    Opened,
    PaymentBegun,
    Position,
    Receipt,
    Reduced,
    Ride,
    RideGroup,
    Segment,
)
from seatgrid._seat_map import SeatMapView
from seatgrid._suspensions import Suspension
from seatgrid._trace import trace_context
from seatgrid._views import (
    BlockInfo,
    Change,
    DisplacedTotals,
    HoldInfo,
    Owner,
    Seat,
    SeatHistory,
    SeatOwner,
    Totals,
    Trip,
    TripSummary,
    WaitlistEntry,
)
from seatgrid._watch import AsyncWatch
from seatgrid.commands._exchanges import ReplacedBooking

__all__ = [
    "AddedSeasonTrip",
    "AllocationChange",
    "AsyncClient",
    "AsyncConsumer",
    "AsyncDelivery",
    "AsyncHoldGuard",
    "AsyncPages",
    "AsyncTail",
    "AsyncWatch",
    "Attribute",
    "Availability",
    "Batched",
    "BlockInfo",
    "Blocked",
    "BlockingSeat",
    "BookingToLoad",
    "Bundle",
    "BundleRef",
    "Change",
    "ChangeKind",
    "Changed",
    "Channel",
    "ClassCarryOver",
    "ClassPlaces",
    "Client",
    "Code",
    "Command",
    "Confirmed",
    "Consumer",
    "Credentials",
    "CursorExpiredError",
    "Delivery",
    "Departure",
    "DisplacedTotals",
    "Done",
    "Enquiry",
    "EnquiryAnswer",
    "ExchangeLinks",
    "Extended",
    "FareClass",
    "FeedBatch",
    "FeedChange",
    "FeedStart",
    "Geometry",
    "GroupState",
    "Held",
    "HoldGuard",
    "HoldInfo",
    "HoldPlaces",
    "HoldRef",
    "HoldState",
    "InternalError",
    "InvalidRequestError",
    "Joined",
    "LatePolicy",
    "Layout",
    "LayoutError",
    "LeftReason",
    "Legs",
    "Loaded",
    "Manifest",
    "MissingPlaces",
    "Move",
    "NameMapping",
    "NewBlock",
    "NewRide",
    "Opened",
    "Options",
    "OverloadedError",
    "Owner",
    "PaymentBegun",
    "Place",
    "Position",
    "Rebooked",
    "Rebooking",
    "Receipt",
    "Reduced",
    "RefusedError",
    "ReplacedBooking",
    "Retiming",
    "Ride",
    "RideGroup",
    "Row",
    "SaleAction",
    "SaleRules",
    "SaleStatus",
    "Season",
    "SeasonAvailability",
    "SeasonZone",
    "Seat",
    "SeatHistory",
    "SeatMapView",
    "SeatOwner",
    "SeatState",
    "SeatgridError",
    "Section",
    "Segment",
    "SegmentToLoad",
    "Shape",
    "ShapeKind",
    "ShardFeed",
    "Stop",
    "StopPatch",
    "Suspension",
    "Tail",
    "Totals",
    "Trip",
    "TripDefinition",
    "TripProgress",
    "TripSummary",
    "TripUpdate",
    "UnavailableError",
    "UnitChange",
    "UnknownOutcomeError",
    "UnservedTicket",
    "UpdatePlan",
    "WaitlistChange",
    "WaitlistEntry",
    "Watch",
    "Zone",
    "ZonePlaces",
    "call_deadline",
    "commands",
    "new_id",
    "trace_context",
]
