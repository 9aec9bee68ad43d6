"""The methods of the asyncio client that only read."""

from collections.abc import Iterable, Sequence
from datetime import datetime

from seatgrid import _views as views
from seatgrid import _wire as wire
from seatgrid._arguments import checked
from seatgrid._async_base import AsyncBase, one_call
from seatgrid._availability import Availability, availability_of
from seatgrid._bundles import (
    Bundle,
    Season,
    SeasonAvailability,
    from_availability,
    from_bundle,
)
from seatgrid._definition import TripUpdate
from seatgrid._departures import Departure, from_departure
from seatgrid._enquiries import Enquiry, EnquiryAnswer, enquire
from seatgrid._enums import Attribute, HoldState
from seatgrid._errors import SeatgridError
from seatgrid._ids import Id, parse_id
from seatgrid._layout import Layout
from seatgrid._layout_calls import read_layout
from seatgrid._manifest import Manifest, read_manifest
from seatgrid._names import NameMapping, map_names
from seatgrid._pages import AsyncPages, pages
from seatgrid._plan import UpdatePlan, preview
from seatgrid._reads import read
from seatgrid._seasons import list_seasons
from seatgrid._topology import shard_of
from seatgrid._transport import Method
from seatgrid._views import BlockInfo, HoldInfo, SeatHistory, Trip, TripSummary, WaitlistEntry
from seatgrid._wire import Duration
from seatgrid.v1 import bundles_pb2, seasons_pb2, waitlist_pb2
from seatgrid.v1 import inventory_pb2 as pb
from seatgrid.v1 import management_pb2 as management

_GET_TRIP = Method("Inventory/GetTrip", pb.GetTripResponse)
_GET_HOLD = Method("Inventory/GetHold", pb.GetHoldResponse)
_EXPLAIN_SEAT = Method("Inventory/ExplainSeat", pb.ExplainSeatResponse)
_LIST_TRIPS = Method("Inventory/ListTrips", pb.ListTripsResponse)
_LIST_DEPARTURES = Method("Inventory/ListDepartures", pb.ListDeparturesResponse)
_LIST_HOLDS = Method("Management/ListHolds", management.ListHoldsResponse)
_LIST_BLOCKS = Method("Management/ListBlocks", management.ListBlocksResponse)
_GET_ENTRY = Method("Waitlist/GetWaitlistEntry", waitlist_pb2.GetWaitlistEntryResponse)
_LIST_WAITLIST = Method("Waitlist/ListWaitlist", waitlist_pb2.ListWaitlistResponse)
_GET_BUNDLE = Method("Bundles/GetBundle", bundles_pb2.GetBundleResponse)
_GET_SEASON = Method("Seasons/GetSeason", seasons_pb2.GetSeasonResponse)


class AsyncQueries(AsyncBase):
    @one_call
    async def shard_count(self) -> int:
        """The number of shards in the cluster."""
        return len((await self._session.connect()).shards)

    @one_call
    async def shard_of(self, trip: str) -> int:
        """The shard that owns a trip."""
        return shard_of(trip, await self.shard_count())

    @one_call
    async def history(self) -> int:
        """The cluster's history id: 0 at first, and greater after each restore or recovery."""
        return await (await self._session.connect()).read_history()

    @one_call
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

    @one_call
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

    @one_call
    async def enquire(
        self, items: Sequence[Enquiry], *, max_staleness: Duration | None = None
    ) -> list[EnquiryAnswer | SeatgridError]:
        """Counts the free places of up to 256 rides. An item that fails has its error as result.

        With `max_staleness`, any replica may answer whose state is at most that old.
        """
        return await enquire(self._session, items, max_staleness)

    @one_call
    async def get_hold(
        self, trip: str, hold_id: Id, *, after: tuple[int, int] | None = None
    ) -> HoldInfo:
        """Returns a hold or booking. `get_trip` explains `after`."""
        request = pb.GetHoldRequest(trip_id=trip, hold_id=parse_id("hold_id", hold_id).bytes)
        return views.from_hold(await read(self._session, _GET_HOLD, request, after))

    @one_call
    async def get_bundle(self, trip: str, bundle_id: Id) -> Bundle:
        """Returns a bundle and its parts. `trip` is any of its trips."""
        key = parse_id("bundle_id", bundle_id).bytes
        request = bundles_pb2.GetBundleRequest(trip_id=trip, bundle_id=key)
        timeout = self._session.scan_timeout
        response = await self._session.call(trip, _GET_BUNDLE, request, timeout=timeout)
        return from_bundle(response.bundle)

    @one_call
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
    def list_seasons(self, prefix: str = "") -> AsyncPages[Season]:
        """Iterates over the seasons in name order."""
        return list_seasons(self._session, prefix)

    @one_call
    async def explain_seat(
        self, trip: str, seat: str, *, legs: tuple[int, int] | None = None
    ) -> SeatHistory:
        """Returns a seat's owners and recent history."""
        request = pb.ExplainSeatRequest(trip_id=trip, seat=seat, legs=wire.to_legs(legs))
        return views.from_history(await self._session.call(trip, _EXPLAIN_SEAT, request))

    @one_call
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
            lambda page: map(views.from_summary, page.trips),
        )

    @checked
    def list_departures(
        self,
        from_stop: str,
        to_stop: str = "",
        *,
        after: datetime | None = None,
        before: datetime | None = None,
        prefix: str = "",
    ) -> AsyncPages[Departure]:
        """Iterates over the trips that can be boarded at a stop, earliest first.

        Stops are named by id, station or name. `after` is the earliest departure, and defaults to
        now. `prefix` selects trips by id. `enquire` counts the free places.
        """
        request = pb.ListDeparturesRequest(
            from_stop=from_stop,
            to_stop=to_stop,
            after_ms=wire.to_unix_ms("after", after),
            before_ms=wire.to_unix_ms("before", before),
            prefix=prefix,
        )
        return pages(
            self._session,
            0,
            _LIST_DEPARTURES,
            request,
            lambda page: map(from_departure, page.departures),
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

        def holds(page: management.ListHoldsResponse) -> Iterable[HoldInfo]:
            # A node of 0.5.0 ignores the filter.
            return (views.from_hold(it) for it in page.holds if not displaced or it.ride.displaced)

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
            lambda page: map(views.from_block, page.blocks),
        )

    @one_call
    async def manifest(self, trip: str, *, legs: tuple[int, int] | None = None) -> Manifest:
        """Returns the bookings that overlap `legs`, or all of them.

        Raises VERSION_MISMATCH if the trip's stops change while the bookings are read.
        """
        request = management.ListHoldsRequest(trip_id=trip, states=[pb.HOLD_STATE_CONFIRMED])
        confirmed = pages(self._session, trip, _LIST_HOLDS, request, lambda page: page.holds)
        return await read_manifest(self, trip, legs, confirmed)

    @one_call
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
            lambda page: (views.from_entry(it, trip) for it in page.entries),
        )

    @one_call
    async def preview_update(self, trip: str, update: TripUpdate) -> UpdatePlan:
        """A dry run of `update_trip`. Raises VERSION_MISMATCH if the trip changes meanwhile."""
        return await preview(self._session, trip, update, self._session.scan_timeout)

    @one_call
    async def read_layout(self, layout: Layout) -> Layout:
        """Returns the rows, zones, geometry and warnings of a `Layout.read` or `Layout.parse`.

        Raises `LayoutError` if the file is invalid. Any other layout is returned as it is.
        """
        return await read_layout(self._session, layout)
