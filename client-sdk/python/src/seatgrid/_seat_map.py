"""A client-side seat map that follows a watch or the change feed."""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import replace
from types import MappingProxyType
from uuid import UUID

from seatgrid._arguments import checked
from seatgrid._definition import Stop, TripDefinition
from seatgrid._enums import ChangeKind, SeatState
from seatgrid._errors import invalid
from seatgrid._feed import FeedChange
from seatgrid._layout import Layout, Place
from seatgrid._progress import TripProgress
from seatgrid._results import Legs
from seatgrid._views import Change, Owner, Seat, Totals, Trip

# From the most available to the least, which is also the order of `Totals`.
_STATES = (SeatState.FREE, SeatState.HELD, SeatState.PAYING, SeatState.SOLD, SeatState.BLOCKED)


class SeatMapView:
    """The state of every place of one trip on every leg.

    Apply either the events of `watch(trip, owners=True)`, or the trip's feed changes from its
    opening on. Where a method takes `legs`, the default is the whole trip.
    """

    def __init__(self) -> None:
        self._reset("", 0)

    def _reset(self, trip: str, incarnation: int) -> None:
        #: Empty until the first event.
        self.trip = trip
        self.incarnation = incarnation
        self.version = 0
        #: That of the last snapshot; see `Trip.names_id`. The feed has none, which leaves it 0.
        self.names_id = 0
        self.title = ""
        self.stops: tuple[Stop, ...] = ()
        self.frozen = self.closed = self.cancelled = False
        #: Whether the trip was deleted or archived.
        self.removed = False
        #: As of the last snapshot or definition; see `TripProgress.at`.
        self.progress: TripProgress | None = None
        self._seats: dict[int, Seat] = {}
        #: Each zone's general-admission capacity, or `None` if it has seats.
        self._zones: dict[str, int | None] = {}
        self._owners: dict[UUID, Owner] = {}
        #: The ids of each seat's owners, by seat name.
        self._owners_by_seat: dict[str, tuple[UUID, ...]] = {}

    @property
    def owners(self) -> Mapping[UUID, Owner]:
        """Every live hold, booking and block."""
        return MappingProxyType(self._owners)

    @checked
    def owners_of(self, seat: str, legs: tuple[int, int] | None = None) -> list[Owner]:
        """The owners of a seat on any of the legs, in the order of travel."""
        if seat not in self._owners_by_seat:
            raise invalid("seat", f"the trip has no seat {seat!r}")
        start, end = self._legs(legs)
        owners = (self._owners[key] for key in self._owners_by_seat[seat])
        overlapping = (it for it in owners if it.legs.start < end and start < it.legs.end)
        return sorted(overlapping, key=lambda it: it.legs)

    def state(self, seat: str, legs: tuple[int, int] | None = None) -> SeatState:
        """The state of a seat on the least available of the legs."""
        states = (owner.state for owner in self.owners_of(seat, legs))
        return max(states, key=_STATES.index, default=SeatState.FREE)

    def seats(self, legs: tuple[int, int] | None = None) -> tuple[Seat, ...]:
        """Every seat with its state, as in `Trip.seats`."""
        return tuple(replace(it, state=self.state(it.name, legs)) for it in self._seats.values())

    @checked
    def zones(self, legs: tuple[int, int] | None = None) -> dict[str, Totals]:
        """The totals of each zone, as in `Trip.zones`."""
        counts = {
            zone: Counter() if capacity is None else self._fullest_leg(zone, capacity, legs)
            for zone, capacity in self._zones.items()
        }
        for seat in self._seats.values():
            counts[seat.zone][self.state(seat.name, legs)] += 1
        return {
            zone: Totals(count.total(), *(count[state] for state in _STATES))
            for zone, count in counts.items()
        }

    @checked
    def apply(self, event: Trip | Change | FeedChange) -> None:
        """Ignores a change that is delivered again.

        Raises `InvalidRequestError` and changes nothing if the view could not stay exact.
        """
        if isinstance(event, Trip):
            self._load(event)
        elif isinstance(event, Change):
            self._advance(event, None)
        elif self.trip not in ("", event.trip):
            raise invalid("event", f"belongs to {event.trip!r}, but the view shows {self.trip!r}")
        elif event.change.kind is not ChangeKind.OPENED:
            self._advance(event.change, event.definition)
        elif (definition := _complete(event.definition)).incarnation > self.incarnation:
            self._reset(event.trip, definition.incarnation)
            self._define(definition)
            self.version = event.change.version

    def _legs(self, legs: tuple[int, int] | None) -> tuple[int, int]:
        last = len(self.stops) - 1
        start, end = (0, last) if legs is None else legs
        if not 0 <= start < end <= last:
            raise invalid("legs", f"{start} to {end} is not a ride between the stops 0 and {last}")
        return start, end

    def _fullest_leg(
        self, zone: str, capacity: int, legs: tuple[int, int] | None
    ) -> Counter[SeatState]:
        start, end = self._legs(legs)
        counts = {leg: Counter[SeatState]() for leg in range(start, end)}
        for owner in self._owners.values():
            if owner.zone == zone:
                for leg in range(max(start, owner.legs.start), min(end, owner.legs.end)):
                    counts[leg][owner.state] += owner.quantity
        fullest = max(counts.values(), key=Counter.total)
        fullest[SeatState.FREE] = capacity - fullest.total()
        return fullest

    def _load(self, trip: Trip) -> None:
        standing = {zone: trip.zones[zone].capacity for zone in trip.general_admission}
        lacks_seats = len(trip.seats) + sum(standing.values()) < trip.totals.capacity
        if lacks_seats or (trip.totals.free < trip.totals.capacity and not trip.owners):
            raise invalid("event", "the snapshot needs `watch(trip, owners=True)`")
        self._reset(trip.id, trip.incarnation)
        self.version, self.title, self.stops = trip.version, trip.title, trip.stops
        self.names_id = trip.names_id
        self.progress = trip.progress
        self.frozen, self.closed, self.cancelled = trip.frozen, trip.closed, trip.cancelled
        self._seats = {seat.number: seat for seat in trip.seats}
        self._zones = {zone: standing.get(zone) for zone in trip.zones}
        self._set_owners(trip.owners)

    def _advance(self, change: Change, definition: TripDefinition | None) -> None:
        if not self.trip:
            raise invalid("event", "a view must start with a snapshot or the trip's opening")
        # An incarnation is the log position at which the trip was opened.
        if change.version <= self.version or change.position.log_index < self.incarnation:
            return
        if change.version != self.version + 1:
            raise invalid("event", f"version {change.version} does not follow {self.version}")
        if change.kind is ChangeKind.UPDATED:
            self._define(_complete(definition))
        elif change.hold_id is None:
            self._change_trip(change.kind)
        elif change.seat_numbers or change.quantity:
            self._change_owner(change.hold_id, change)
        self.version = change.version

    def _change_trip(self, kind: ChangeKind) -> None:
        match kind:
            case ChangeKind.FROZEN | ChangeKind.THAWED:
                self.frozen = kind is ChangeKind.FROZEN
            case ChangeKind.CLOSED:
                self.closed = True
            case ChangeKind.TRIP_CANCELLED:
                self.closed = self.cancelled = True
            case ChangeKind.DELETED | ChangeKind.ARCHIVED:
                self.closed = self.removed = True

    def _change_owner(self, key: UUID, change: Change) -> None:
        if change.state is SeatState.UNSPECIFIED:
            raise invalid("event", "the change was made before cluster version 4")
        numbers = change.seat_numbers
        seats, quantity = tuple(self._seats[it].name for it in numbers), change.quantity
        old = self._remove(key)
        if change.state is SeatState.FREE:
            if old is not None:
                freed = set(seats)
                left = tuple(seat for seat in old.seats if seat not in freed)
                self._add(replace(old, seats=left, quantity=old.quantity - quantity))
            return
        if old is not None and change.kind is ChangeKind.SWAPPED_IN:
            seats, quantity = old.seats + seats, old.quantity + quantity
        owner = Owner(
            id=key,
            state=change.state,
            buyer=change.buyer,
            legs=change.legs,
            seats=seats,
            zone=change.zone,
            quantity=quantity,
            fence=change.fence,
            expires_at=change.expires_at,
            reason=change.reason,
        )
        self._add(owner)

    def _define(self, definition: TripDefinition) -> None:
        self.title, self.stops, self.names_id = definition.title, definition.stops, 0
        self.progress = definition.progress
        if definition.layout is not None:
            self._seats = _seats_of(definition.layout)
            self._zones = {zone.name: zone.capacity for zone in definition.layout.zones}
        stops, zones = definition.stop_mapping, definition.zone_mapping

        def mapped(owner: Owner) -> Owner:
            legs = Legs(stops[owner.legs.start], stops[owner.legs.end]) if stops else owner.legs
            return replace(owner, legs=legs, zone=zones.get(owner.zone, owner.zone))

        self._set_owners([mapped(owner) for owner in self._owners.values()])

    def _set_owners(self, owners: Iterable[Owner]) -> None:
        self._owners = {}
        self._owners_by_seat = {seat.name: () for seat in self._seats.values()}
        for owner in owners:
            self._add(owner)

    def _add(self, owner: Owner) -> None:
        if owner.seats or owner.quantity:
            self._owners[owner.id] = owner
        for seat in owner.seats:
            self._owners_by_seat[seat] += (owner.id,)

    def _remove(self, key: UUID) -> Owner | None:
        owner = self._owners.pop(key, None)
        for seat in owner.seats if owner else ():
            self._owners_by_seat[seat] = tuple(it for it in self._owners_by_seat[seat] if it != key)
        return owner


def _complete(definition: TripDefinition | None) -> TripDefinition:
    if definition is None:
        raise invalid("event", "only a `FeedChange` has the trip's definition")
    if definition.layout_omitted:
        raise invalid("event", "the layout is omitted; read the feed with `large_layouts=True`")
    return definition


def _seats_of(layout: Layout) -> dict[int, Seat]:
    places = (
        (place, (row.deck, row_index, place_index))
        for row_index, row in enumerate(layout.rows)
        for place_index, place in enumerate(row.places)
        if isinstance(place, Place)
    )
    return {
        n: Seat(n, it.name, it.zone or "", SeatState.FREE, it.attributes, *at, it.rank, it.unit)
        for n, (it, at) in enumerate(places)
    }
