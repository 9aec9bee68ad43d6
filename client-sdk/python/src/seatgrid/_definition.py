"""What defines a trip: its stops, sale rules and channels."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field, fields
from datetime import datetime, timedelta
from typing import Self

from seatgrid import _wire as wire
from seatgrid._constructors import fast_constructor
from seatgrid._enums import Attribute, LatePolicy
from seatgrid._errors import invalid
from seatgrid._ids import Id, parse_id
from seatgrid._layout import Layout, from_shared_layout, to_layout
from seatgrid._patches import NewBlock, StopPatch, to_new_block, to_stop_patch
from seatgrid._progress import TripProgress, from_progress
from seatgrid._suspensions import Suspension, from_suspension, to_suspension
from seatgrid._wire import Duration
from seatgrid.v1 import feed_pb2, management_pb2, types_pb2


@dataclass(frozen=True, slots=True)
class Stop:
    name: str
    arrival: datetime | None = None
    departure: datetime | None = None
    no_boarding: bool = False
    no_alighting: bool = False
    _: KW_ONLY
    #: A stable id, such as a GTFS `stop_id`, and the id of the station that the stop is part of.
    id: str = ""
    station: str = ""
    platform: str = ""
    #: `None` if as planned.
    expected_arrival: datetime | None = None
    expected_departure: datetime | None = None


#: The bit of `entitlements` that makes a node of 0.5.0 refuse an update with fields that it
#: would ignore.
_NEWER_FIELDS = 1 << 31


class _KeepsArgumentNames:
    """Remembers which arguments an instance was given, without making that a dataclass field."""

    __slots__ = ("_given",)
    _given: frozenset[str]

    def __new__(cls, **arguments: object) -> Self:
        instance = super().__new__(cls)
        object.__setattr__(instance, "_given", frozenset(arguments))
        return instance

    def __getnewargs_ex__(self) -> tuple[tuple[()], dict[str, None]]:
        return (), dict.fromkeys(self._given)


@dataclass(frozen=True, slots=True, kw_only=True)
class SaleRules(_KeepsArgumentNames):
    """`None` and 0 select the cluster's default, or no limit.

    In an update, only the rules that you pass change.
    """

    sale_opens_at: datetime | None = None
    sale_closes_at: datetime | None = None
    max_seats_per_buyer: int = 0
    max_seats_per_hold: int = 0
    min_hold_ttl: Duration | None = None
    default_hold_ttl: Duration | None = None
    max_hold_ttl: Duration | None = None
    max_payment_window: Duration | None = None
    #: Maximum lifetime of a hold, including extensions and payments.
    hold_cap: Duration | None = None
    late: LatePolicy = LatePolicy.UNSPECIFIED
    #: Refuses a hold from its boarding stop's departure plus `close_offset` on.
    close_at_departure: bool = False
    close_offset: timedelta = timedelta(0)
    #: A hold of a seat with one of these attributes must state the entitlement.
    entitlements: Attribute = Attribute.NONE
    companion_needs_accessible: bool = False
    #: Archives the trip this long after the last time in its stops.
    archive_after: timedelta | None = None
    #: Sells the seats of a `Place.unit` only all together.
    whole_units: bool = False
    #: Refuses a choice that leaves a free seat without a free neighbour, if another would not.
    no_single_gaps: bool = False


@dataclass(frozen=True, slots=True)
class Channel:
    """Seats, or a quota in a zone, that are reserved for a box office or agent."""

    name: str
    seats: Sequence[str] = ()
    zone: str = ""
    quota: int = 0
    #: When unsold places go on general sale.
    release_at: datetime | None = None
    #: Output only: places held or booked through the channel on the fullest leg.
    used: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class FareClass:
    """A limit on the places that are sold at one fare. See `set_class`."""

    name: str
    #: Empty if it counts all zones together.
    zone: str
    #: Places per leg, or `None` for no limit.
    limit: int | None
    #: The legs that have another limit. Leg n starts at stop n.
    leg_limits: Mapping[int, int] = field(hash=False)
    #: Lower is cheaper.
    rank: int
    nested: bool
    opens_at: datetime | None
    closes_at: datetime | None
    #: Only from `get_trip`: the places held or booked on the fullest leg, and those still on sale.
    used: int
    available: int
    #: Whether it takes no new holds, and otherwise the single legs on which it takes none.
    closed: bool = False
    closed_legs: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class TripUpdate:
    """Absent or empty fields keep their value."""

    title: str | None = None
    #: All stops, matched to the old ones by id, station or name, or by index with `rename_stops`.
    stops: Sequence[Stop | str] = ()
    rename_stops: bool = False
    #: The rules to change, such as `SaleRules(no_single_gaps=True)`. The others keep their value.
    rules: SaleRules | None = None
    #: New capacities of general-admission zones.
    capacities: Mapping[str, int] = field(default_factory=dict)
    #: The new vehicle. Bookings keep seats of the same name, or are reseated.
    layout: Layout | None = None
    #: The zone of `layout` for each old zone that cannot be matched by name.
    zone_mapping: Mapping[str, str] = field(default_factory=dict)
    #: See `open_trip`.
    source: int | None = None
    source_key: str | None = None
    #: Whether bookings keep seats that `layout` has in another zone. By default they do only in
    #: an edited hall.
    keep_seats: bool | None = None
    #: Corrects how many of the new stops the trip has left; 0 if it has not departed.
    departed_stops: int | None = None
    #: Treats new planned times as a delay, which leaves past departures alone. That is the default
    #: while the trip is under way.
    keep_past_departures: bool = False
    #: Consents to shorter rides for those who lose a stop, but not to taking a place.
    shorten_rides: bool = False
    #: Changes single stops. Cannot be combined with `stops`.
    stop_patches: Sequence[StopPatch] = ()
    #: Blocks places, also sold ones. Their owners get other places, or do not fit.
    block: NewBlock | None = None
    #: The ids of blocks to lift.
    unblock: Sequence[Id] = ()
    #: The zones that bookings which lack a place may use, in order of preference, by the zone that
    #: was sold, or "" for any. The bookings remember this for places that become free later.
    other_zones: Mapping[str, str | Sequence[str]] = field(default_factory=dict)
    #: Takes rides off sale. Each replaces the suspension of its owner.
    suspend: Sequence[Suspension] = ()
    #: The owner or owners whose suspensions end.
    resume: str | Sequence[str] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class TripDefinition:
    """A trip after it was opened or updated."""

    title: str
    stops: tuple[Stop, ...]
    rules: SaleRules
    #: `None` if it is unchanged or omitted.
    layout: Layout | None
    #: Whether there is a new layout that is only sent with `large_layouts`.
    layout_omitted: bool
    #: The new index of each old stop, or -1 if it was removed. If empty, all keep their index.
    stop_mapping: tuple[int, ...]
    #: The new name of each zone whose name has changed.
    zone_mapping: Mapping[str, str] = field(hash=False)
    #: The channels that were created or replaced. One with only a name was removed.
    channels: tuple[Channel, ...]
    incarnation: int
    source: int
    source_key: str
    #: All fare classes, without their counts.
    classes: tuple[FareClass, ...] = ()
    #: At the time of the change. `None` if the stored change does not have it.
    progress: TripProgress | None = None
    suspensions: tuple[Suspension, ...] = ()


def to_stops(stops: Iterable[Stop | str]) -> list[types_pb2.Stop]:
    if stops and isinstance(stops, str):
        raise invalid("stops", f"{stops!r} is one string, not a list of stops")
    return [_to_stop(stop) for stop in stops]


def _to_stop(stop: Stop | str) -> types_pb2.Stop:
    if isinstance(stop, str):
        return types_pb2.Stop(name=stop)
    return types_pb2.Stop(
        name=stop.name,
        arrival_ms=wire.to_unix_ms("arrival", stop.arrival),
        departure_ms=wire.to_unix_ms("departure", stop.departure),
        no_boarding=stop.no_boarding,
        no_alighting=stop.no_alighting,
        id=stop.id,
        station=stop.station,
        platform=stop.platform,
        expected_arrival_ms=wire.to_unix_ms("expected_arrival", stop.expected_arrival),
        expected_departure_ms=wire.to_unix_ms("expected_departure", stop.expected_departure),
    )


_new_stop = fast_constructor(Stop)


def from_stop(stop: types_pb2.Stop) -> Stop:
    return _new_stop(
        stop.name,
        wire.from_optional_unix_ms(stop.arrival_ms),
        wire.from_optional_unix_ms(stop.departure_ms),
        stop.no_boarding,
        stop.no_alighting,
        id=stop.id,
        station=stop.station,
        platform=stop.platform,
        expected_arrival=wire.from_optional_unix_ms(stop.expected_arrival_ms),
        expected_departure=wire.from_optional_unix_ms(stop.expected_departure_ms),
    )


def _to_archive_ms(delay: timedelta | None) -> int:
    # Taking days for seconds would remove the trip and its bookings right after its last stop.
    if delay and not isinstance(delay, timedelta):
        raise invalid("archive_after", f"{delay!r} has no unit; pass a timedelta")
    return wire.to_ms("archive_after", delay or None)


def to_rules(rules: SaleRules | None) -> types_pb2.SaleRules | None:
    if rules is None:
        return None
    return types_pb2.SaleRules(
        sale_opens_at_ms=wire.to_unix_ms("sale_opens_at", rules.sale_opens_at),
        sale_closes_at_ms=wire.to_unix_ms("sale_closes_at", rules.sale_closes_at),
        max_seats_per_buyer=wire.to_uint("max_seats_per_buyer", rules.max_seats_per_buyer),
        max_seats_per_hold=wire.to_uint("max_seats_per_hold", rules.max_seats_per_hold),
        min_hold_ttl_ms=wire.to_ms("min_hold_ttl", rules.min_hold_ttl or None),
        default_hold_ttl_ms=wire.to_ms("default_hold_ttl", rules.default_hold_ttl or None),
        max_hold_ttl_ms=wire.to_ms("max_hold_ttl", rules.max_hold_ttl or None),
        max_payment_window_ms=wire.to_ms("max_payment_window", rules.max_payment_window or None),
        hold_cap_ms=wire.to_ms("hold_cap", rules.hold_cap or None),
        late=f"LATE_POLICY_{rules.late.name}",
        close_at_departure=rules.close_at_departure,
        close_offset_ms=rules.close_offset // timedelta(milliseconds=1),
        entitlements=rules.entitlements,
        companion_needs_accessible=rules.companion_needs_accessible,
        archive_after_ms=_to_archive_ms(rules.archive_after),
        whole_units=rules.whole_units,
        no_single_gaps=rules.no_single_gaps,
    )


def _rule_fields(rules: SaleRules) -> list[str]:
    """The wire names of the rules that an update changes."""
    # `replace` passes every rule, so the names say nothing. The node then tells a trip's own
    # rules from others, and refuses to reset a rule by accident.
    if len(rules._given) == len(fields(rules)):
        return []
    names = types_pb2.SaleRules.DESCRIPTOR.fields_by_name
    return [name for name in names if name.removesuffix("_ms") in rules._given]


def from_rules(rules: types_pb2.SaleRules) -> SaleRules:
    return SaleRules(
        sale_opens_at=wire.from_optional_unix_ms(rules.sale_opens_at_ms),
        sale_closes_at=wire.from_optional_unix_ms(rules.sale_closes_at_ms),
        max_seats_per_buyer=rules.max_seats_per_buyer,
        max_seats_per_hold=rules.max_seats_per_hold,
        min_hold_ttl=wire.from_ms(rules.min_hold_ttl_ms),
        default_hold_ttl=wire.from_ms(rules.default_hold_ttl_ms),
        max_hold_ttl=wire.from_ms(rules.max_hold_ttl_ms),
        max_payment_window=wire.from_ms(rules.max_payment_window_ms),
        hold_cap=wire.from_ms(rules.hold_cap_ms),
        late=LatePolicy(rules.late),
        close_at_departure=rules.close_at_departure,
        close_offset=wire.from_ms(rules.close_offset_ms) or timedelta(0),
        entitlements=Attribute(rules.entitlements),
        companion_needs_accessible=rules.companion_needs_accessible,
        archive_after=wire.from_ms(rules.archive_after_ms),
        whole_units=rules.whole_units,
        no_single_gaps=rules.no_single_gaps,
    )


def to_channel(channel: Channel) -> types_pb2.Channel:
    return types_pb2.Channel(
        name=channel.name,
        seats=wire.to_names("seats", channel.seats),
        zone=channel.zone,
        quota=wire.to_uint("quota", channel.quota),
        release_at_ms=wire.to_unix_ms("release_at", channel.release_at),
    )


def from_channel(channel: types_pb2.Channel) -> Channel:
    seats, release_at = tuple(channel.seats), wire.from_optional_unix_ms(channel.release_at_ms)
    return Channel(channel.name, seats, channel.zone, channel.quota, release_at, channel.used)


def from_class(it: types_pb2.FareClass) -> FareClass:
    return FareClass(
        name=it.name,
        zone=it.zone,
        limit=it.limit if it.HasField("limit") else None,
        leg_limits={leg.leg: leg.limit for leg in it.leg_limits},
        rank=it.rank,
        nested=it.nested,
        opens_at=wire.from_optional_unix_ms(it.opens_at_ms),
        closes_at=wire.from_optional_unix_ms(it.closes_at_ms),
        used=it.used,
        available=it.available,
        closed=it.closed,
        closed_legs=tuple(it.closed_legs),
    )


def to_update(update: TripUpdate) -> management_pb2.TripUpdate:
    message = management_pb2.TripUpdate(
        title=update.title,
        stops=to_stops(update.stops),
        rename_stops=update.rename_stops,
        rules=to_rules(update.rules),
        knows_selection_rules=True,
        capacities=[
            management_pb2.ZoneCapacity(zone=zone, capacity=wire.to_uint("capacities", capacity))
            for zone, capacity in update.capacities.items()
        ],
        layout=None if update.layout is None else to_layout(update.layout),
        zone_mapping=[
            types_pb2.ZoneMapping(old_zone=old, new_zone=new)
            for old, new in update.zone_mapping.items()
        ],
        source=None if update.source is None else wire.to_uint("source", update.source, 64),
        source_key=update.source_key,
        keep_past_departures=update.keep_past_departures,
        shorten_rides=update.shorten_rides,
        rule_fields=None if update.rules is None else _rule_fields(update.rules),
        stop_patches=[to_stop_patch(it) for it in update.stop_patches],
        block=None if update.block is None else to_new_block(update.block),
        unblock=[parse_id("unblock", it).bytes for it in update.unblock],
        other_zones=[
            types_pb2.ZoneMapping(old_zone=sold, new_zone=zone)
            for sold, zones in update.other_zones.items()
            for zone in ([zones] if isinstance(zones, str) else zones)
        ],
        suspend=[to_suspension(it) for it in update.suspend],
        resume=[update.resume] if isinstance(update.resume, str) else update.resume,
    )
    newer_lists = (
        message.rule_fields,
        message.stop_patches,
        message.unblock,
        message.other_zones,
        message.suspend,
        message.resume,
    )
    if any(newer_lists) or message.HasField("block"):
        message.rules.entitlements |= _NEWER_FIELDS
    if update.departed_stops is not None:
        message.departed_stops = wire.to_uint("departed_stops", update.departed_stops)
    if update.keep_seats is not None:
        message.keep_seats = update.keep_seats
    return message


def from_zone_mapping(mapping: Iterable[types_pb2.ZoneMapping]) -> dict[str, str]:
    return {it.old_zone: it.new_zone for it in mapping}


def from_definition(it: feed_pb2.TripDefinition) -> TripDefinition:
    return TripDefinition(
        title=it.title,
        stops=tuple(map(from_stop, it.stops)),
        rules=from_rules(it.rules),
        layout=from_shared_layout(it.layout) if it.HasField("layout") else None,
        layout_omitted=it.layout_omitted,
        stop_mapping=tuple(it.stop_mapping),
        zone_mapping=from_zone_mapping(it.zone_mapping),
        channels=tuple(map(from_channel, it.channels)),
        incarnation=it.incarnation,
        source=it.source,
        source_key=it.source_key,
        classes=tuple(map(from_class, it.classes)),
        progress=from_progress(it.progress) if it.HasField("progress") else None,
        suspensions=tuple(map(from_suspension, it.suspensions)),
    )
