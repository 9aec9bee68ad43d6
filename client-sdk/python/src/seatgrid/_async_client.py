"""The asyncio client."""

import functools
from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, Concatenate, ParamSpec, Self, TypeVar, cast

from seatgrid import _feed as feed
from seatgrid import _views as views
from seatgrid import _wire as wire
from seatgrid import commands
from seatgrid._arguments import check, checked
from seatgrid._availability import Availability, availability_of
from seatgrid._bundles import (
    AddedSeasonTrip,
    Bundle,
    Season,
    SeasonAvailability,
    from_availability,
    from_bundle,
)
from seatgrid._command import Command
from seatgrid._consumer import AsyncConsumer
from seatgrid._definition import TripUpdate
from seatgrid._enquiries import Enquiry, EnquiryAnswer, enquire
from seatgrid._enums import Attribute, HoldState
from seatgrid._errors import SeatgridError, invalid
from seatgrid._feed import AsyncTail, FeedBatch, FeedStart, GroupState, ShardFeed
from seatgrid._guard import AsyncHoldGuard
from seatgrid._ids import Id, parse_id
from seatgrid._layout import Layout
from seatgrid._layout_calls import read_layout
from seatgrid._lease import GroupSettings
from seatgrid._loading import BookingToLoad, Loaded, load_bookings
from seatgrid._manifest import Manifest, read_manifest
from seatgrid._methods import describe_as
from seatgrid._names import NameMapping, map_names
from seatgrid._options import Credentials, Options
from seatgrid._pages import AsyncPages, pages
from seatgrid._plan import UpdatePlan, preview
from seatgrid._reads import read
from seatgrid._results import Held
from seatgrid._seasons import add_season_trip, list_seasons
from seatgrid._session import Session
from seatgrid._topology import shard_of
from seatgrid._transport import Method
from seatgrid._views import BlockInfo, HoldInfo, SeatHistory, Trip, TripSummary, WaitlistEntry
from seatgrid._watch import AsyncWatch
from seatgrid._wire import Duration
from seatgrid.v1 import bundles_pb2, seasons_pb2, waitlist_pb2
from seatgrid.v1 import inventory_pb2 as pb
from seatgrid.v1 import management_pb2 as management

P = ParamSpec("P")
T = TypeVar("T")
F = TypeVar("F", bound=Callable[..., Coroutine[Any, Any, Any]])

_GET_TRIP = Method("Inventory/GetTrip", pb.GetTripResponse)
_GET_HOLD = Method("Inventory/GetHold", pb.GetHoldResponse)
_EXPLAIN_SEAT = Method("Inventory/ExplainSeat", pb.ExplainSeatResponse)
_LIST_TRIPS = Method("Inventory/ListTrips", pb.ListTripsResponse)
_LIST_HOLDS = Method("Management/ListHolds", management.ListHoldsResponse)
_LIST_BLOCKS = Method("Management/ListBlocks", management.ListBlocksResponse)
_GET_ENTRY = Method("Waitlist/GetWaitlistEntry", waitlist_pb2.GetWaitlistEntryResponse)
_LIST_WAITLIST = Method("Waitlist/ListWaitlist", waitlist_pb2.ListWaitlistResponse)
_GET_BUNDLE = Method("Bundles/GetBundle", bundles_pb2.GetBundleResponse)
_GET_SEASON = Method("Seasons/GetSeason", seasons_pb2.GetSeasonResponse)


def _call(method: F) -> F:
    """Checks a method's arguments, and lets `close` wait for all of its steps."""
    run = checked(method)

    @functools.wraps(method)
    async def admitted(self: "AsyncClient", /, *args: object, **kwargs: object) -> object:
        with self._session.admitted():
            return await run(self, *args, **kwargs)

    return cast(F, admitted)


def _sends(
    build: Callable[P, Command[T]],
) -> Callable[Concatenate["AsyncClient", P], Coroutine[Any, Any, T]]:
    async def method(self: "AsyncClient", /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await self._session.send(build(*args, **kwargs))

    return describe_as(method, build)


class AsyncClient:
    """A client for one cluster and one event loop. Share it between tasks.

    `endpoints` are the addresses of one or more nodes, as a list or separated by commas. The client
    connects at `async with` or on first use.
    """

    @checked
    def __init__(
        self,
        endpoints: str | Iterable[str],
        *,
        options: Options | None = None,
        credentials: Credentials | None = None,
    ) -> None:
        self._session = Session(endpoints, options or Options(), credentials)

    async def __aenter__(self) -> Self:
        try:
            await self.connect()
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @_call
    async def connect(self) -> None:
        """Discovers the cluster. Fails if no node responds or the credentials are rejected."""
        await self._session.connect()

    async def close(self) -> None:
        """Refuses new calls, ends watches and consumers, and waits for begun calls and guards.

        It waits at most `Options.close_timeout` for open guards, and not for one whose block it is
        called from.
        """
        await self._session.close()

    @checked
    async def send(self, command: Command[T]) -> T:
        """Sends a command from `seatgrid.commands` or from `SeatgridError.command`."""
        return await self._session.send(command)

    hold = _sends(commands.hold)
    hold_best = _sends(commands.hold_best)
    hold_quantity = _sends(commands.hold_quantity)
    extend = _sends(commands.extend)
    begin_payment = _sends(commands.begin_payment)
    confirm = _sends(commands.confirm)
    release = _sends(commands.release)
    cancel = _sends(commands.cancel)
    swap = _sends(commands.swap)
    transfer = _sends(commands.transfer)
    join_waitlist = _sends(commands.join_waitlist)
    leave_waitlist = _sends(commands.leave_waitlist)
    batch = _sends(commands.batch)
    block = _sends(commands.block)
    unblock = _sends(commands.unblock)
    set_sale = _sends(commands.set_sale)
    set_channel = _sends(commands.set_channel)
    set_class = _sends(commands.set_class)
    set_classes = _sends(commands.set_classes)
    open_trip = _sends(commands.open_trip)
    update_trip = _sends(commands.update_trip)
    cancel_trip = _sends(commands.cancel_trip)
    delete_trip = _sends(commands.delete_trip)
    hold_bundle = _sends(commands.hold_bundle)
    extend_bundle = _sends(commands.extend_bundle)
    begin_bundle_payment = _sends(commands.begin_bundle_payment)
    confirm_bundle = _sends(commands.confirm_bundle)
    release_bundle = _sends(commands.release_bundle)
    cancel_bundle = _sends(commands.cancel_bundle)
    set_season = _sends(commands.set_season)
    delete_season = _sends(commands.delete_season)
    hold_season = _sends(commands.hold_season)

    @checked
    def guard(
        self, hold: Command[Held] | Held, *, auto_extend: Duration | None = None
    ) -> AsyncHoldGuard:
        """A context manager that releases a hold unless it is confirmed.

        A command is sent when the block starts, and its hold is released even if that is
        cancelled. `auto_extend` keeps extending it by that TTL.
        """
        return AsyncHoldGuard(self._session, self.get_hold, hold, auto_extend)

    @_call
    async def shard_count(self) -> int:
        """The number of shards in the cluster."""
        return len((await self._session.connect()).shards)

    @_call
    async def shard_of(self, trip: str) -> int:
        """The shard that owns a trip."""
        return shard_of(trip, await self.shard_count())

    @_call
    async def history(self) -> int:
        """The cluster's history id: 0 at first, and greater after each restore or recovery."""
        return await (await self._session.connect()).read_history()

    @_call
    async def get_trip(
        self,
        trip: str,
        *,
        seats: bool = False,
        legs: tuple[int, int] | None = None,
        as_of: datetime | None = None,
        geometry: bool = False,
        after: tuple[int, int] | None = None,
    ) -> Trip:
        """Returns a trip's availability on `legs`, now or at an earlier time.

        `after` is the `position` of a result. Any replica that has applied it may then answer.
        """
        as_of_ms = wire.to_unix_ms("as_of", as_of)
        request = pb.GetTripRequest(
            trip_id=trip, seats=seats, legs=wire.to_legs(legs), as_of_ms=as_of_ms, geometry=geometry
        )
        # Going back in time reads the feed from disk.
        timeout = self._session.deadline if as_of else None
        return views.from_trip(await read(self._session, _GET_TRIP, request, after, timeout))

    @_call
    async def get_availability(
        self,
        trip: str,
        *,
        seats: bool = False,
        legs: tuple[int, int] | None = None,
        channel: str = "",
        entitlements: Attribute = Attribute.NONE,
        fare_class: str = "",
        cheapest_class: bool = False,
        after: tuple[int, int] | None = None,
    ) -> Availability:
        """Counts the places that a hold with these arguments can get. See also `get_trip`."""
        seller = pb.Seller(
            channel=channel,
            entitlements=entitlements,
            fare_class=fare_class,
            cheapest_class=cheapest_class,
        )
        request = pb.GetTripRequest(
            trip_id=trip, seats=seats, legs=wire.to_legs(legs), seller=seller
        )
        return availability_of(await read(self._session, _GET_TRIP, request, after))

    @_call
    async def enquire(
        self, items: Sequence[Enquiry], *, max_staleness: Duration | None = None
    ) -> list[EnquiryAnswer | SeatgridError]:
        """Counts the free places of up to 256 rides. An item that fails has its error as result.

        With `max_staleness`, any replica may answer whose state is at most that old.
        """
        return await enquire(self._session, items, max_staleness)

    @_call
    async def get_hold(
        self, trip: str, hold_id: Id, *, after: tuple[int, int] | None = None
    ) -> HoldInfo:
        """Returns a hold or booking. `get_trip` explains `after`."""
        request = pb.GetHoldRequest(trip_id=trip, hold_id=parse_id("hold_id", hold_id).bytes)
        return views.from_hold(await read(self._session, _GET_HOLD, request, after))

    @_call
    async def get_bundle(self, trip: str, bundle_id: Id) -> Bundle:
        """Returns a bundle and its parts. `trip` is any of its trips."""
        key = parse_id("bundle_id", bundle_id).bytes
        request = bundles_pb2.GetBundleRequest(trip_id=trip, bundle_id=key)
        timeout = self._session.scan_timeout
        response = await self._session.call(trip, _GET_BUNDLE, request, timeout=timeout)
        return from_bundle(response.bundle)

    @_call
    async def get_season(
        self,
        name: str,
        *,
        seats: bool = False,
        trips: Iterable[str] | None = None,
        channel: str = "",
        entitlements: Attribute = Attribute.NONE,
        fare_class: str = "",
        cheapest_class: bool = False,
    ) -> SeasonAvailability:
        """Returns what such a hold can get on all of `trips`, or on all trips that are on sale."""
        request = seasons_pb2.GetSeasonRequest(
            name=name,
            trip_ids=wire.to_trips(trips),
            seats=seats,
            channel=channel,
            entitlements=entitlements,
            fare_class=fare_class,
            cheapest_class=cheapest_class,
        )
        timeout = self._session.scan_timeout
        response = await self._session.call(name, _GET_SEASON, request, timeout=timeout)
        return from_availability(response)

    @checked
    async def load_bookings(
        self, trip: str, bookings: Iterable[BookingToLoad], *, if_names: int = 0
    ) -> list[Loaded | SeatgridError]:
        """Books given places at once, after a restore or a move from another system.

        There is one result for each booking: a refused one has its error. Sale windows, limits and
        selection rules do not apply. It needs the role `inventory-admin`, and also runs while the
        cluster is closed. Each 1,000 bookings get one deadline. After any error, call it again.
        """
        return await load_bookings(self._session, trip, bookings, if_names)

    @checked
    async def add_season_trip(self, name: str, trip: str) -> AddedSeasonTrip:
        """Adds a date to a season, and books the places of its confirmed tickets on that date.

        Check `unserved` in the result. The trip may be frozen or not on sale yet. After any error,
        call it again.
        """
        return await add_season_trip(self._session, name, trip)

    @checked
    def list_seasons(self, prefix: str = "") -> AsyncPages[Season]:
        """Iterates over the seasons in name order."""
        return list_seasons(self._session, prefix)

    @_call
    async def explain_seat(
        self, trip: str, seat: str, *, legs: tuple[int, int] | None = None
    ) -> SeatHistory:
        """Returns a seat's owners and recent history."""
        request = pb.ExplainSeatRequest(trip_id=trip, seat=seat, legs=wire.to_legs(legs))
        return views.from_history(await self._session.call(trip, _EXPLAIN_SEAT, request))

    @_call
    async def map_names(self, trip: str, names_id: int) -> NameMapping:
        """Translates the names of an earlier `names_id`. Raises NAMES_CHANGED for an unknown id."""
        return await map_names(self._session, trip, names_id)

    @checked
    def list_trips(self, prefix: str = "") -> AsyncPages[TripSummary]:
        """Iterates over the trips in id order."""
        request = pb.ListTripsRequest(prefix=prefix)
        return pages(
            self._session,
            0,
            _LIST_TRIPS,
            request,
            lambda page: [TripSummary(it.trip_id, it.shard, it.active) for it in page.trips],
        )

    @checked
    def list_holds(
        self,
        trip: str = "",
        *,
        trip_prefix: str = "",
        buyer: str = "",
        reference: str = "",
        states: Iterable[HoldState] = (),
        legs: tuple[int, int] | None = None,
        displaced: bool = False,
    ) -> AsyncPages[HoldInfo]:
        """Iterates over live holds and bookings, or over those in `states`.

        Without `trip`, it searches all trips. `displaced` lists only displaced bookings, each once.
        """
        request = management.ListHoldsRequest(
            trip_id=trip,
            trip_prefix=trip_prefix,
            buyer_id=buyer,
            reference=reference,
            states=[f"HOLD_STATE_{state.name}" for state in states],
            legs=wire.to_legs(legs),
            displaced=displaced,
        )

        def holds(page: management.ListHoldsResponse) -> list[HoldInfo]:
            # A node of 0.5.0 ignores the filter.
            return [views.from_hold(it) for it in page.holds if it.ride.displaced or not displaced]

        return pages(self._session, trip or 0, _LIST_HOLDS, request, holds)

    @checked
    def list_blocks(self, trip: str) -> AsyncPages[BlockInfo]:
        """Iterates over a trip's blocks in id order."""
        request = management.ListBlocksRequest(trip_id=trip)
        return pages(
            self._session,
            trip,
            _LIST_BLOCKS,
            request,
            lambda page: [views.from_block(it) for it in page.blocks],
        )

    @_call
    async def manifest(self, trip: str, *, legs: tuple[int, int] | None = None) -> Manifest:
        """Returns the bookings that overlap `legs`, or all of them.

        Raises VERSION_MISMATCH if the trip's stops change while the bookings are read.
        """
        return await read_manifest(self, trip, legs)

    @_call
    async def waitlist_status(self, trip: str, hold_id: Id) -> WaitlistEntry | HoldInfo:
        """Returns a waiting entry or its offer. Raises UNKNOWN_HOLD if it ended without one."""
        key = parse_id("hold_id", hold_id).bytes
        request = waitlist_pb2.GetWaitlistEntryRequest(trip_id=trip, hold_id=key)
        status = await self._session.call(trip, _GET_ENTRY, request)
        if status.HasField("offer"):
            return views.from_hold(status.offer)
        return views.from_entry(status.waiting, trip)

    @checked
    def list_waitlist(self, trip: str, *, buyer: str = "") -> AsyncPages[WaitlistEntry]:
        """Iterates over a trip's waiting entries, first in line first."""
        request = waitlist_pb2.ListWaitlistRequest(trip_id=trip, buyer_id=buyer)
        return pages(
            self._session,
            trip,
            _LIST_WAITLIST,
            request,
            lambda page: [views.from_entry(it, trip) for it in page.entries],
        )

    @_call
    async def preview_update(self, trip: str, update: TripUpdate) -> UpdatePlan:
        """A dry run of `update_trip`. Raises VERSION_MISMATCH if the trip changes meanwhile."""
        return await preview(self._session, trip, update, self._session.scan_timeout)

    @_call
    async def read_layout(self, layout: Layout) -> Layout:
        """Returns the rows, zones, geometry and warnings of a `Layout.read` or `Layout.parse`.

        Raises `LayoutError` if the file is invalid. Any other layout is returned as it is.
        """
        return await read_layout(self._session, layout)

    @checked
    def watch(
        self,
        trip: str,
        *,
        from_version: int = 0,
        incarnation: int = 0,
        owners: bool = False,
        max_outage: Duration | None = None,
    ) -> AsyncWatch:
        """Follows one trip, from a snapshot or from where an earlier watch stopped.

        `owners` adds every hold, booking and block to snapshots, which a `SeatMapView` needs.
        With `max_outage`, it raises `UnavailableError` once no node has served it for that long.
        """
        return AsyncWatch(self._session, trip, from_version, incarnation, owners, max_outage)

    @checked
    def tail_feed(
        self, start: FeedStart | Mapping[int, int] = "end", *, large_layouts: bool = False
    ) -> AsyncTail:
        """Follows all trips from `start`, or from the `offsets` of an earlier tail."""
        return AsyncTail(self._session, start, large_layouts)

    @checked
    def consumer(
        self,
        group: str,
        *,
        start: FeedStart = "oldest",
        lease: Duration = 10,
        max_changes: int = 1000,
        concurrent: bool = False,
        large_layouts: bool = False,
    ) -> AsyncConsumer:
        """Joins a consumer group. `start` applies if the group is new.

        A crashed member blocks its shards for one `lease`. Taking the next delivery abandons the
        previous one unless it is committed; with `concurrent`, each shard can have one outstanding.
        """
        lease_ms = wire.to_ms("lease", lease)
        if not 1000 <= lease_ms <= 600_000:
            raise invalid("lease", "must be 1 to 600 seconds")
        check("group", group, str)
        options = feed.read_options(max_changes, large_layouts)
        settings = GroupSettings(group, feed.to_cursor(start), lease_ms, options)
        return AsyncConsumer(self._session, settings, concurrent)

    @_call
    async def read_feed(
        self,
        shard: int,
        start: FeedStart = "oldest",
        *,
        max_changes: int = 1000,
        large_layouts: bool = False,
    ) -> FeedBatch:
        """Reads one shard's changes without waiting for new ones.

        Definitions have layouts of more than 10,000 seats only with `large_layouts`.
        """
        options = feed.read_options(max_changes, large_layouts)
        return await feed.read(self._session, shard, start, options, 0)

    @_call
    async def describe_feed(self) -> list[ShardFeed]:
        """Returns each shard's retained offsets and consumer groups."""
        return await feed.describe(self._session)

    @_call
    async def reset_group(self, group: str, shard: int, to: FeedStart) -> GroupState:
        """Moves a group on one shard, creating it if necessary. Running consumers follow."""
        return await feed.reset_group(self._session, group, shard, to)

    @_call
    async def delete_group(self, group: str) -> bool:
        """Removes a group from all shards, and returns whether it existed."""
        return await feed.delete_group(self._session, group)
