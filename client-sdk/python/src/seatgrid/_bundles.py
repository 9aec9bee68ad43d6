"""Bundles and seasons."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from uuid import UUID

from seatgrid import _wire as wire
from seatgrid._enums import Code, HoldState
from seatgrid._ids import Id, parse_id
from seatgrid._results import HoldRef
from seatgrid._views import HoldInfo, from_hold
from seatgrid.v1 import bundles_pb2, seasons_pb2


# Not a `HoldRef`, so that `cancel` and `release` cannot mistake a bundle for one of its parts.
@dataclass(frozen=True, slots=True, init=False)
class BundleRef:
    """Identifies a bundle by any of its trips."""

    trip: str
    bundle_id: UUID

    def __init__(self, trip: str, bundle_id: Id) -> None:
        object.__setattr__(self, "trip", trip)
        object.__setattr__(self, "bundle_id", parse_id("bundle_id", bundle_id))


@dataclass(frozen=True, slots=True, kw_only=True)
class Bundle(BundleRef):
    """Holds on several trips that are confirmed together. `trip` is its lead trip."""

    #: CONFIRMED until every part is cancelled. Before that, EXPIRED or RELEASED if any part is.
    #: UNSPECIFIED if a part is missing, or is released while another is held: release the bundle.
    state: HoldState
    #: In the order of the request. A part that no longer exists has the state UNSPECIFIED.
    parts: tuple[HoldInfo, ...]
    #: The first deadline of any part, while the bundle is held or paying.
    expires_at: datetime | None
    #: For a hold: whether an earlier attempt or call with the same id executed it.
    replayed: bool = False
    #: For an exchange: the bookings that its confirm cancels. `parts` has only the new places.
    replaces: tuple[HoldRef, ...] = ()


@dataclass(frozen=True, slots=True)
class Season:
    """A named set of trips with one layout."""

    name: str
    trips: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class SeasonZone:
    general_admission: bool
    #: The smallest capacity on any counted trip.
    capacity: int
    free: int


@dataclass(frozen=True, slots=True, kw_only=True)
class SeasonAvailability(Season):
    """A season, and the places that are free on all legs of all its `counted_trips`."""

    counted_trips: tuple[str, ...]
    zones: Mapping[str, SeasonZone]
    #: In layout order. Empty unless requested.
    free_seats: tuple[str, ...]
    #: Pass it as `if_names` of the places in `hold_season`. See `Trip.names_id`.
    names_id: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class UnservedTicket:
    """A season ticket that could not get its places on a new date."""

    #: Its part on another date, with the bundle's id, the buyer and the places.
    part: HoldInfo
    code: Code
    message: str


@dataclass(frozen=True, slots=True, kw_only=True)
class AddedSeasonTrip(Season):
    """A season that has gained a date."""

    #: The tickets that have places on the date, also from an earlier call.
    served: int
    unserved: tuple[UnservedTicket, ...]


def from_added(pages: list[seasons_pb2.AddSeasonTripResponse]) -> AddedSeasonTrip:
    def from_ticket(it: seasons_pb2.UnservedTicket) -> UnservedTicket:
        part = from_hold(it.part)
        return UnservedTicket(part=part, code=Code(it.code), message=it.message)

    return AddedSeasonTrip(
        pages[-1].season.name,
        tuple(pages[-1].season.trip_ids),
        served=sum(page.served for page in pages),
        unserved=tuple(from_ticket(it) for page in pages for it in page.unserved),
    )


def from_bundle(it: bundles_pb2.Bundle, *, replayed: bool = False) -> Bundle:
    return Bundle(
        it.lead_trip_id,
        UUID(bytes=it.bundle_id),
        state=HoldState(it.state),
        parts=tuple(map(from_hold, it.parts)),
        expires_at=wire.from_optional_unix_ms(it.expires_at_ms),
        replayed=replayed,
        replaces=wire.from_links(it.replaces),
    )


def from_availability(it: seasons_pb2.GetSeasonResponse) -> SeasonAvailability:
    def from_zone(zone: seasons_pb2.SeasonZone) -> SeasonZone:
        is_standing = zone.general_admission
        return SeasonZone(general_admission=is_standing, capacity=zone.capacity, free=zone.free)

    return SeasonAvailability(
        it.season.name,
        tuple(it.season.trip_ids),
        counted_trips=tuple(it.counted_trip_ids),
        zones={zone.zone: from_zone(zone) for zone in it.zones},
        free_seats=tuple(it.free_seats),
        names_id=it.names_id,
    )
