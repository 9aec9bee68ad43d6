"""The asyncio client: its life cycle and its commands. It inherits the other methods."""

from collections.abc import Callable, Coroutine, Iterable
from typing import Any, Concatenate, ParamSpec, Self, TypeVar

from seatgrid import commands
from seatgrid._arguments import checked
from seatgrid._async_base import one_call
from seatgrid._async_changes import AsyncChanges
from seatgrid._async_queries import AsyncQueries
from seatgrid._bundles import AddedSeasonTrip
from seatgrid._command import Command
from seatgrid._errors import SeatgridError
from seatgrid._guard import AsyncHoldGuard
from seatgrid._loading import BookingToLoad, Loaded, load_bookings
from seatgrid._methods import describe_as
from seatgrid._options import Credentials, Options
from seatgrid._results import Held
from seatgrid._seasons import add_season_trip
from seatgrid._session import Session
from seatgrid._wire import Duration

P = ParamSpec("P")
T = TypeVar("T")


def _sends(
    build: Callable[P, Command[T]],
) -> Callable[Concatenate["AsyncClient", P], Coroutine[Any, Any, T]]:
    async def method(self: "AsyncClient", /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await self._session.send(build(*args, **kwargs))

    return describe_as(method, build)


class AsyncClient(AsyncQueries, AsyncChanges):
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

    @one_call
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
    hold_exchange = _sends(commands.hold_exchange)
    exchange = _sends(commands.exchange)
    rebook = _sends(commands.rebook)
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
