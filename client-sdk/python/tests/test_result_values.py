"""Results convert their large fields when those are read, and still behave as plain dataclasses.

Each test takes its results from `reads`, so that nothing has read their fields before.
"""

import asyncio
import copy
import gc
import json
import pickle
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from dataclasses import (
    FrozenInstanceError,
    asdict,
    astuple,
    dataclass,
    fields,
    is_dataclass,
    replace,
)
from datetime import datetime, timedelta
from enum import Enum
from unittest.mock import create_autospec

import pytest
from google.protobuf.message import Message

import seatgrid
from seatgrid import (
    AsyncClient,
    Attribute,
    Client,
    Enquiry,
    FeedBatch,
    Geometry,
    HoldInfo,
    Layout,
    Manifest,
    Seat,
    SeatState,
    Trip,
    _manifest,
    _views,
)
from seatgrid._deferred import defer

TRIP = f"values-{uuid.uuid4().hex}"
SEATS = ("1A", "1B", "1C", "1D")
KINDS = ["trip", "snapshot", "availability", "answer", "manifest", "batch", "opening", "hold"]


@pytest.fixture(scope="module")
def shared_client(endpoint, patient):
    with Client(endpoint, options=patient) as client:
        yield client


@pytest.fixture(scope="module")
def reads(shared_client):
    """For each kind of result, a function that reads a new one."""
    client, shard = shared_client, shared_client.shard_of(TRIP)
    start = client.read_feed(shard, "end").next_offset
    layout = replace(Layout.grid(1), geometry=Geometry(x=(0, 30, 90, 120), y=(0, 0, 0, 0)))
    client.open_trip(TRIP, layout, stops=["Bonn", "Mainz", "Ulm"])
    client.set_class(TRIP, "Saver", limit=2)
    client.confirm(client.hold(TRIP, "1A", buyer="ada", legs=(1, 2)))
    client.confirm(client.hold(TRIP, "1B", buyer="bob", legs=(0, 1), fare_class="Saver"))

    def snapshot():
        with client.watch(TRIP, owners=True) as watch:
            return next(watch)

    def batch():
        return client.read_feed(shard, start, max_changes=6)

    return {
        "trip": lambda: client.get_trip(TRIP, seats=True, geometry=True),
        "snapshot": snapshot,
        "availability": lambda: client.get_availability(TRIP, seats=True),
        "answer": lambda: client.enquire([Enquiry(TRIP, party_size=2)])[0],
        "manifest": lambda: client.manifest(TRIP),
        "batch": batch,
        "opening": lambda: batch().changes[0],
        "hold": lambda: next(client.list_holds(TRIP)),
    }


@pytest.fixture(params=KINDS)
def read(request, reads):
    return reads[request.param]


def rebuilt(value):
    """The same value from the public constructors. It fails on any part of another type."""
    cls = type(value)
    if is_dataclass(value):
        assert cls is getattr(seatgrid, cls.__name__)
        return cls(**{it.name: rebuilt(getattr(value, it.name)) for it in fields(value)})
    if cls is tuple:
        return tuple(map(rebuilt, value))
    if cls is dict:
        return {key: rebuilt(item) for key, item in value.items()}
    plain = str | int | Enum | datetime | timedelta | uuid.UUID | seatgrid.Legs | seatgrid.Position
    assert isinstance(value, plain | None)
    return value


def hash_of(value):
    # A `Trip` has a dict, and therefore no hash.
    if isinstance(value, Trip):
        return hash(value.seats + value.owners)
    return hash(value.bookings if isinstance(value, Manifest) else value)


USES = {
    "repr": repr,
    "hash": hash_of,
    "asdict": asdict,
    "astuple": astuple,
    "json": lambda it: json.dumps(asdict(it), default=str),
    "replace": replace,
    "copy": copy.copy,
    "deepcopy": copy.deepcopy,
    "pickle": lambda it: pickle.loads(pickle.dumps(it)),
}


@pytest.mark.parametrize("use", USES)
def test_an_unread_result_behaves_like_a_constructed_one(read, use):
    result = read()
    while_unread = USES[use](result)
    assert while_unread == USES[use](rebuilt(result))


def test_an_unread_result_equals_a_constructed_one(reads):
    for read in reads["opening"], reads["hold"]:
        constructed = rebuilt(read())
        assert read() == constructed
        assert constructed == read()
        assert read() in {constructed}
    assert reads["batch"]() != replace(reads["batch"](), changes=())


def test_a_result_is_frozen_and_has_only_slots(read):
    result = read()
    for field in fields(result):
        with pytest.raises(FrozenInstanceError):
            setattr(result, field.name, None)
        with pytest.raises(FrozenInstanceError):
            delattr(result, field.name)
    assert not hasattr(result, "__dict__")


def test_a_pickle_needs_no_internal_class(read):
    data = pickle.dumps(read())
    assert not any(word in data for word in (b"_deferred", b"_Mutable", b"_pb2"))


def test_lists_are_tuples_with_the_right_items(reads):
    trip = reads["trip"]()
    assert trip.seats is trip.seats
    assert trip.seats[1:3] + trip.seats[-1:] == tuple(trip.seats)[1:]
    assert [(it.name, it.state.name) for it in trip.seats] == list(
        zip(SEATS, ["SOLD", "SOLD", "FREE", "FREE"], strict=True)
    )
    assert trip.seats[2] == Seat(2, "1C", "Standard", SeatState.FREE, Attribute.NONE, 0, 0, 3, 0)
    assert trip.geometry.x == (0, 30, 90, 120)
    assert sorted(it.seats for it in reads["snapshot"]().owners) == [("1A",), ("1B",)]
    assert json.dumps(reads["availability"]().seats) == '["1C", "1D"]'
    assert [it.name for it in reads["answer"]().classes] == ["Saver"]
    assert reads["opening"]().definition.layout.rows[0].places[0].name == "1A"


def test_patterns_match(reads):
    match reads["manifest"](), reads["batch"]():
        case Manifest(Trip(seats=()), [HoldInfo(buyer=buyer), _]), FeedBatch(_, [first, *_]):
            assert (buyer, first.trip) == ("bob", TRIP)
        case other:
            pytest.fail(f"no match for {other}")


def test_applications_can_construct_extend_and_mock_results(reads):
    @dataclass(frozen=True, slots=True)
    class Labelled(FeedBatch):
        label: str

    changes = list(reads["batch"]().changes)
    assert FeedBatch(0, changes, 1, 1).changes is changes
    assert Labelled(0, changes, 1, 1, "mine").changes is changes
    assert replace(reads["trip"](), seats=()).seats == ()
    mock = create_autospec(Trip, instance=True)
    mock.seats = ()
    assert mock.seats == ()


def test_threads_that_convert_at_once_get_one_value():
    both_convert = threading.Barrier(2)

    def convert(items):
        both_convert.wait()
        return tuple(items)

    batch = FeedBatch(0, defer(convert, [1, 2]), 0, 0)
    with ThreadPoolExecutor(2) as threads:
        first, second = threads.map(lambda _: batch.changes, range(2))
    assert first is second is batch.changes


def test_a_result_outlives_its_client_and_arguments(reads, endpoint, patient):
    async def read_manifest(legs):
        async with AsyncClient(endpoint, options=patient) as client:
            return await client.manifest(TRIP, legs=legs)

    legs = [1, 2]
    manifest = asyncio.run(read_manifest(legs))
    legs[:] = 0, 1
    assert [it.buyer for it in manifest.bookings] == ["ada"]


def test_only_what_is_read_is_converted(reads, shared_client, monkeypatch):
    converted = []

    def count(module, name):
        convert = getattr(module, name)
        monkeypatch.setattr(module, name, lambda it: converted.append(name) or convert(it))

    count(_views, "_from_seat")
    count(_views, "from_hold")
    count(_manifest, "from_hold")
    count(seatgrid._enquiries, "_zones_of")
    count(seatgrid._feed, "from_change")
    count(seatgrid._feed, "from_definition")

    def conversions(read):
        converted.clear()
        read()
        return len(converted)

    trip, answer, manifest, batch = (reads[it]() for it in ("trip", "answer", "manifest", "batch"))
    assert converted == []
    assert conversions(lambda: (trip.totals, trip.geometry, answer.sale, batch.next_offset)) == 0
    assert conversions(lambda: (trip.seats, trip.seats)) == len(SEATS)
    assert conversions(lambda: answer.zones) == 1
    assert conversions(lambda: manifest.bookings) == 2
    assert conversions(lambda: batch.changes) == 6
    assert conversions(lambda: batch.changes[0].definition) == 1
    assert conversions(lambda: next(shared_client.list_holds(TRIP))) == 1


def holds_protobuf(value):
    seen, pending = set(), [value]
    while pending:
        it = pending.pop()
        if isinstance(it, Message) or type(it).__name__.startswith("Repeated"):
            return True
        # Classes and functions lead to their modules, which have everything.
        if id(it) not in seen and not isinstance(it, type) and not hasattr(it, "__globals__"):
            seen.add(id(it))
            pending += gc.get_referents(it)
    return False


def test_a_response_is_freed_once_it_is_read(reads):
    trip = reads["trip"]()
    assert holds_protobuf(trip)
    assert None not in (trip.seats, trip.geometry)
    assert not holds_protobuf(trip)
    # Applications keep single items of large responses.
    assert not holds_protobuf(reads["opening"]())
    assert not holds_protobuf(reads["hold"]())
