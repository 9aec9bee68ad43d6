"""What the client checks without a cluster."""

import asyncio
import inspect
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from seatgrid import (
    AsyncClient,
    BundleRef,
    Channel,
    Client,
    Credentials,
    HoldRef,
    InvalidRequestError,
    Layout,
    Options,
    Place,
    ReplacedBooking,
    Row,
    SaleAction,
    SaleRules,
    Stop,
    TripUpdate,
    call_deadline,
    commands,
    new_id,
)

BOOKING = HoldRef("trip", new_id())
PARTS = [commands.hold("trip", "1A")]
NAIVE = datetime.fromisoformat("2030-01-01")


@pytest.mark.parametrize(
    ("field", "build"),
    [
        ("hold_id", lambda: commands.hold("trip", "1A", hold_id="order-17")),
        ("ttl", lambda: commands.hold("trip", "1A", ttl=-1)),
        ("ttl", lambda: commands.hold("trip", "1A", ttl=float("nan"))),
        ("legs", lambda: commands.hold("trip", "1A", legs=(-1, 2))),
        ("quantity", lambda: commands.hold_best("trip", 1 << 32)),
        ("seats", lambda: commands.cancel(BOOKING, seats=[])),
        ("quantity", lambda: commands.cancel(BOOKING, quantity=0)),
        ("seats", lambda: commands.unblock("trip", new_id(), seats=iter([]))),
        ("block_id", lambda: commands.unblock("trip", "")),
        ("replaces", lambda: commands.exchange(PARTS, [])),
        ("seats", lambda: commands.exchange(PARTS, ReplacedBooking(BOOKING, seats=[]))),
        ("hold_ids", lambda: commands.rebook("trip", "later", hold_ids=iter([]))),
        ("after", lambda: AsyncClient("127.0.0.1").list_departures("Bonn", after=NAIVE)),
        ("commands", lambda: commands.batch([])),
        ("commands", lambda: commands.batch([commands.cancel_trip("trip")])),
        ("layout", lambda: commands.open_trip("trip", Layout([Row([Place("1A", "First")])]))),
        ("arrival", lambda: commands.open_trip("trip", Layout(), stops=[Stop("a", NAIVE)])),
        ("window", lambda: Options(window=0)),
        ("deadline", lambda: Options(deadline=0)),
        ("close_timeout", lambda: Options(close_timeout=-1)),
        ("deadline", lambda: call_deadline(-1).__enter__()),
        ("deadline", lambda: call_deadline("5").__enter__()),
        ("endpoints", lambda: Client([])),
        ("endpoints", lambda: Client("127.0.0.1:port")),
        ("endpoints", lambda: Client("redis://127.0.0.1")),
        ("endpoints", lambda: Client("https://127.0.0.1")),
        ("ca_file", lambda: Client("127.0.0.1", credentials=Credentials(__file__))),
        ("lease", lambda: AsyncClient("127.0.0.1").consumer("g", lease=0.5)),
        ("start", lambda: AsyncClient("127.0.0.1").consumer("g", start="newest")),
    ],
)
def test_a_bad_argument_is_named(field, build):
    with pytest.raises(InvalidRequestError, match=f"^{field}: ") as raised:
        build()
    assert raised.value.field == field


@pytest.mark.parametrize(
    ("ttl", "ms"), [(None, 0), (0, 1), (0.0011, 2), (1.1, 1100), (timedelta(minutes=2), 120_000)]
)
def test_only_an_omitted_ttl_selects_the_default(ttl, ms):
    assert commands.hold("trip", "1A", ttl=ttl).messages[0].hold.ttl_ms == ms


def test_a_token_is_not_printed():
    assert "secret" not in repr(Credentials("ca.crt", token="secret"))


def test_both_clients_have_every_method_with_the_same_parameters():
    def parameters(function):
        return [str(parameter) for parameter in inspect.signature(function).parameters.values()]

    def methods(client):
        found = inspect.getmembers(client, inspect.ismethod)
        return {name: parameters(method) for name, method in found if name[0] != "_"}

    blocking = methods(Client("127.0.0.1"))
    del blocking["submit"]
    assert blocking == methods(AsyncClient("127.0.0.1"))
    for name in commands.__all__:
        assert blocking[name] == parameters(getattr(commands, name))


def test_the_readme_shows_the_example():
    package = Path(__file__).parent.parent
    assert (package / "examples" / "book.py").read_text() in (package / "README.md").read_text()


@pytest.mark.parametrize(
    ("field", "build"),
    [
        ("id", lambda: HoldRef("trip", "order-17")),
        ("buyer", lambda: commands.hold("trip", "1A", buyer=17)),
        ("buyer", lambda: commands.transfer(BOOKING, "\ud800")),
        ("seats", lambda: commands.hold("trip", iter([17]))),
        ("legs", lambda: commands.hold("trip", "1A", legs=(0, 1, 2))),
        ("ttl", lambda: commands.hold("trip", "1A", ttl="60")),
        ("hold", lambda: commands.confirm(BOOKING.id)),
        ("hold.trip", lambda: commands.confirm(HoldRef(17, BOOKING.id))),
        ("quantity", lambda: commands.cancel(BOOKING, quantity="")),
        ("replaces[0]", lambda: commands.exchange(PARTS, [BOOKING.id])),
        ("block_id", lambda: commands.unblock("trip", None)),
        ("stops", lambda: commands.open_trip("trip", Layout(), stops="AB")),
        ("stops[1].id", lambda: commands.open_trip("t", Layout(), stops=["a", Stop("b", id=8)])),
        ("layout.rows[0]", lambda: commands.open_trip("trip", Layout([["1A"]]))),
        ("buyer", lambda: AsyncClient("127.0.0.1").list_holds(buyer=17)),
        ("trip", lambda: asyncio.run(AsyncClient("127.0.0.1").get_trip(17))),
        ("trip", lambda: AsyncClient("127.0.0.1").watch(17)),
        ("deadline", lambda: Options(deadline="5")),
        ("endpoints", lambda: Client(7001)),
    ],
)
def test_an_argument_of_the_wrong_type_is_named(field, build):
    with pytest.raises(InvalidRequestError) as raised:
        build()
    assert raised.value.field == field


@pytest.mark.parametrize("command", commands.__all__)
def test_every_parameter_of_a_command_is_named_if_its_type_is_wrong(command):
    valid = dict.fromkeys(("hold", "booking", "entry", "replaces"), BOOKING) | {
        "quantity": 1,
        "block_id": new_id(),
        "layout": Layout(),
        "update": TripUpdate(),
        "channel": Channel("agent"),
        "action": SaleAction.CLOSE,
        "commands": [commands.release(BOOKING)],
        "bundle": BundleRef("trip", new_id()),
        "parts": PARTS,
        "places": commands.hold("season", "1A"),
        "trips": ["trip"],
    }
    build = getattr(commands, command)
    parameters = inspect.signature(build).parameters
    required = {
        key: valid.get(key, "a") for key, it in parameters.items() if it.default is it.empty
    }
    for name in parameters:
        with pytest.raises(InvalidRequestError, match=f"^{name}: "):
            build(**required | {name: object()})


def test_a_cancel_carries_the_fence_of_its_booking():
    booking = HoldRef("trip", BOOKING.id, 7)
    assert commands.cancel(booking).messages[0].cancel.fence == 7
    assert commands.cancel(booking, fence=0).messages[0].cancel.fence == 0


def test_the_delay_before_archiving_needs_a_unit():
    with pytest.raises(InvalidRequestError, match="archive_after"):
        commands.open_trip("trip", Layout.grid(1), rules=SaleRules(archive_after=30))
