"""The calls for seasons that need several steps or pages."""

from seatgrid._bundles import AddedSeasonTrip, Season, from_added
from seatgrid._command import Command
from seatgrid._pages import AsyncPages, pages
from seatgrid._session import Session
from seatgrid._transport import Method
from seatgrid.v1 import seasons_pb2 as pb

_ADD_TRIP = Method("Seasons/AddSeasonTrip", pb.AddSeasonTripResponse)
_LIST = Method("Seasons/ListSeasons", pb.ListSeasonsResponse)


async def add_season_trip(session: Session, name: str, trip: str) -> AddedSeasonTrip:
    def step(token: str) -> Command[pb.AddSeasonTripResponse]:
        request = pb.AddSeasonTripRequest(name=name, trip_id=trip, page_token=token)
        return Command(name, None, (request,), lambda _, page: page, _ADD_TRIP)

    first = step("")
    with session.admitted(first):
        responses = [await session.send(first)]
        while token := responses[-1].next_page_token:
            responses.append(await session.send(step(token)))
    return from_added(responses)


def list_seasons(session: Session, prefix: str) -> AsyncPages[Season]:
    return pages(
        session,
        0,
        _LIST,
        pb.ListSeasonsRequest(prefix=prefix),
        lambda page: (Season(it.name, tuple(it.trip_ids)) for it in page.seasons),
    )
