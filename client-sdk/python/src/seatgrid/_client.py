"""The blocking client."""

import os
import warnings
import weakref
from _thread import LockType
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping
from concurrent.futures import Future
from contextvars import Context
from functools import partial
from typing import Any, Concatenate, ParamSpec, Self, TypeVar

from seatgrid._arguments import checked
from seatgrid._async_client import AsyncClient
from seatgrid._blocking import Consumer, Delivery, HoldGuard, Tail, Watch
from seatgrid._command import Command
from seatgrid._feed import FeedStart
from seatgrid._loop_thread import LoopThread
from seatgrid._methods import describe_as
from seatgrid._native import native_lock
from seatgrid._options import Credentials, Options
from seatgrid._pages import AsyncPages
from seatgrid._results import Held
from seatgrid._wire import Duration

P = ParamSpec("P")
T = TypeVar("T")

# What a forked child inherited. Collecting it would shut down its parent's connections.
_inherited: list[object] = []
# One lock for each process id, because a fork can copy a lock while another thread holds it.
_start_locks: dict[int, LockType] = {}


def _blocks(
    source: Callable[Concatenate[AsyncClient, P], Coroutine[Any, Any, T]],
) -> Callable[Concatenate["Client", P], T]:
    def method(self: "Client", /, *args: P.args, **kwargs: P.kwargs) -> T:
        thread, client = self._current()
        return thread.run(source(client, *args, **kwargs))

    return describe_as(method, source)


def _iterates(
    source: Callable[Concatenate[AsyncClient, P], AsyncPages[T]],
) -> Callable[Concatenate["Client", P], Iterator[T]]:
    def method(self: "Client", /, *args: P.args, **kwargs: P.kwargs) -> Iterator[T]:
        thread, client = self._current()
        pages, token = source(client, *args, **kwargs), None
        while token != "":
            page, token = thread.run(pages._fetch(token or ""))
            yield from page

    return describe_as(method, source)


class Client:
    """A client for one cluster. Share it between threads, whose calls are then sent together.

    `endpoints` are the addresses of one or more nodes, as a list or separated by commas. The client
    connects at `with` or on first use, and again in a forked process.
    """

    @checked
    def __init__(
        self,
        endpoints: str | Iterable[str],
        *,
        options: Options | None = None,
        credentials: Credentials | None = None,
    ) -> None:
        listed = endpoints if isinstance(endpoints, str) else list(endpoints)
        self._create = partial(AsyncClient, listed, options=options, credentials=credentials)
        # Invalid settings fail here, but the thread starts only on first use.
        self._create()
        self._state: tuple[LoopThread, AsyncClient] | None = None

    def __enter__(self) -> Self:
        try:
            self.connect()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Refuses new calls, ends watches and consumers, and waits for begun calls and guards.

        It waits at most `Options.close_timeout` for open guards, and not for one whose block it is
        called from.
        """
        thread, client = self._current()
        if thread.is_running:
            thread.run(client.close())
            client._session.has_left_loop = True
            thread.stop()

    def submit(self, command: Command[T]) -> Future[T]:
        """Sends a command without waiting, so that one thread can keep many in flight."""
        thread, client = self._current()
        return thread.submit(client.send(command))

    connect = _blocks(AsyncClient.connect)
    hold = _blocks(AsyncClient.hold)
    hold_best = _blocks(AsyncClient.hold_best)
    hold_quantity = _blocks(AsyncClient.hold_quantity)
    extend = _blocks(AsyncClient.extend)
    begin_payment = _blocks(AsyncClient.begin_payment)
    confirm = _blocks(AsyncClient.confirm)
    release = _blocks(AsyncClient.release)
    cancel = _blocks(AsyncClient.cancel)
    swap = _blocks(AsyncClient.swap)
    transfer = _blocks(AsyncClient.transfer)
    load_bookings = _blocks(AsyncClient.load_bookings)
    join_waitlist = _blocks(AsyncClient.join_waitlist)
    leave_waitlist = _blocks(AsyncClient.leave_waitlist)
    batch = _blocks(AsyncClient.batch)
    block = _blocks(AsyncClient.block)
    unblock = _blocks(AsyncClient.unblock)
    set_sale = _blocks(AsyncClient.set_sale)
    set_channel = _blocks(AsyncClient.set_channel)
    set_class = _blocks(AsyncClient.set_class)
    set_classes = _blocks(AsyncClient.set_classes)
    open_trip = _blocks(AsyncClient.open_trip)
    update_trip = _blocks(AsyncClient.update_trip)
    cancel_trip = _blocks(AsyncClient.cancel_trip)
    delete_trip = _blocks(AsyncClient.delete_trip)
    hold_bundle = _blocks(AsyncClient.hold_bundle)
    extend_bundle = _blocks(AsyncClient.extend_bundle)
    begin_bundle_payment = _blocks(AsyncClient.begin_bundle_payment)
    confirm_bundle = _blocks(AsyncClient.confirm_bundle)
    release_bundle = _blocks(AsyncClient.release_bundle)
    cancel_bundle = _blocks(AsyncClient.cancel_bundle)
    hold_exchange = _blocks(AsyncClient.hold_exchange)
    exchange = _blocks(AsyncClient.exchange)
    rebook = _blocks(AsyncClient.rebook)
    set_season = _blocks(AsyncClient.set_season)
    add_season_trip = _blocks(AsyncClient.add_season_trip)
    delete_season = _blocks(AsyncClient.delete_season)
    hold_season = _blocks(AsyncClient.hold_season)
    shard_count = _blocks(AsyncClient.shard_count)
    shard_of = _blocks(AsyncClient.shard_of)
    history = _blocks(AsyncClient.history)
    get_trip = _blocks(AsyncClient.get_trip)
    get_availability = _blocks(AsyncClient.get_availability)
    enquire = _blocks(AsyncClient.enquire)
    get_hold = _blocks(AsyncClient.get_hold)
    get_bundle = _blocks(AsyncClient.get_bundle)
    get_season = _blocks(AsyncClient.get_season)
    explain_seat = _blocks(AsyncClient.explain_seat)
    map_names = _blocks(AsyncClient.map_names)
    waitlist_status = _blocks(AsyncClient.waitlist_status)
    preview_update = _blocks(AsyncClient.preview_update)
    read_layout = _blocks(AsyncClient.read_layout)
    manifest = _blocks(AsyncClient.manifest)
    read_feed = _blocks(AsyncClient.read_feed)
    describe_feed = _blocks(AsyncClient.describe_feed)
    reset_group = _blocks(AsyncClient.reset_group)
    delete_group = _blocks(AsyncClient.delete_group)
    list_waitlist = _iterates(AsyncClient.list_waitlist)
    list_trips = _iterates(AsyncClient.list_trips)
    list_departures = _iterates(AsyncClient.list_departures)
    list_blocks = _iterates(AsyncClient.list_blocks)
    list_holds = _iterates(AsyncClient.list_holds)
    list_seasons = _iterates(AsyncClient.list_seasons)

    def send(self, command: Command[T]) -> T:
        """Sends a command from `seatgrid.commands` or from `SeatgridError.command`."""
        thread, client = self._current()
        return thread.run(client.send(command))

    def guard(
        self, hold: Command[Held] | Held, *, auto_extend: Duration | None = None
    ) -> HoldGuard:
        """A context manager that releases a hold unless it is confirmed.

        A command is sent when the block starts. `auto_extend` keeps extending it by that TTL.
        """
        thread, client = self._current()
        return HoldGuard(self, thread, client.guard(hold, auto_extend=auto_extend))

    def watch(
        self,
        trip: str,
        *,
        from_version: int = 0,
        incarnation: int = 0,
        owners: bool = False,
        max_outage: Duration | None = None,
    ) -> Watch:
        """Follows one trip, from a snapshot or from where an earlier watch stopped.

        `owners` adds every hold, booking and block to snapshots, which a `SeatMapView` needs.
        With `max_outage`, it raises `UnavailableError` once no node has served it for that long.
        """
        thread, client = self._current()
        watch = client.watch(
            trip,
            from_version=from_version,
            incarnation=incarnation,
            owners=owners,
            max_outage=max_outage,
        )
        return Watch(self, thread, watch)

    def tail_feed(
        self, start: FeedStart | Mapping[int, int] = "end", *, large_layouts: bool = False
    ) -> Tail:
        """Follows all trips from `start`, or from the `offsets` of an earlier tail."""
        thread, client = self._current()
        return Tail(self, thread, client.tail_feed(start, large_layouts=large_layouts))

    def consumer(
        self,
        group: str,
        *,
        start: FeedStart = "oldest",
        lease: Duration = 10,
        max_changes: int = 1000,
        concurrent: bool = False,
        large_layouts: bool = False,
    ) -> Consumer:
        """Joins a consumer group. See `AsyncClient.consumer`."""
        thread, client = self._current()
        consumer = client.consumer(
            group,
            start=start,
            lease=lease,
            max_changes=max_changes,
            concurrent=concurrent,
            large_layouts=large_layouts,
        )
        return Consumer(self, thread, consumer, partial(Delivery, self, thread))

    def _current(self) -> tuple[LoopThread, AsyncClient]:
        state = self._state
        if state is not None and state[0].pid == os.getpid():
            return state
        with _start_locks.setdefault(os.getpid(), native_lock()):
            if self._state is state or self._state is None:
                client = self._create()
                # The loop keeps the context that creates it, which could refer to this client.
                self._state = Context().run(LoopThread), client
                weakref.finalize(self, _close_forgotten, *self._state).atexit = False
            return self._state


def _close_forgotten(thread: LoopThread, client: AsyncClient) -> None:
    """Runs when a `Client` is collected, once for each process in which it was used."""
    if thread.pid != os.getpid():
        _inherited.append((thread, client))
    elif thread.is_running:
        thread.stop_after(client.close)
        warnings.warn("unclosed seatgrid.Client", ResourceWarning, stacklevel=1)
