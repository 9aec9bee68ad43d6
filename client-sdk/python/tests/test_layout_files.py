"""Layout files, which the SDK passes on to a node."""

import asyncio
import copy
import json
import os
import pickle
from dataclasses import replace
from pathlib import Path

import pytest
from mock_cluster import failure, story

import seatgrid as sg
from seatgrid import Geometry, InvalidRequestError, Layout, LayoutError, Shape, TripUpdate, commands

SAMPLES = sorted((Path(__file__).resolve().parents[3] / "samples" / "layouts").iterdir())
MISSPELLED = """{"name": "X", /* two
        zones */ "zones": [{"name": "First"}, {"name": "Second"},],
        "rows": [[], {"pattern": "AB", "zone": "Frist"}]}"""
SEAT_LIST = "section,row,seat,price\nThéâtre €,A,1,20\nThéâtre €,A,2,25\n"
#: More than one request can carry.
PADDING = f"# {'x' * 97}\n" * 50_000
each_size = pytest.mark.parametrize("padding", ["", PADDING], ids=["small", "large"])
each_call = pytest.mark.parametrize(
    "call",
    [
        lambda client, trip, it: client.open_trip(f"{trip}-new", it),
        lambda client, trip, it: client.update_trip(trip, TripUpdate(layout=it)),
        lambda client, trip, it: client.preview_update(trip, TripUpdate(layout=it)),
        lambda client, _, it: client.read_layout(it),
    ],
    ids=["open", "update", "preview", "read"],
)


def drawing(seats, padding=""):
    """The seats come last, so that a lost chunk shows."""
    return Layout.parse(f"name: Van\n{padding}zone: Standard\n{seats}\n")


def seats_of(client, trip):
    return [seat.name for seat in client.get_trip(trip, seats=True).seats]


@pytest.mark.parametrize("sample", SAMPLES, ids=lambda it: it.name)
def test_a_file_and_its_parsed_layout_give_the_trip_that_the_command_opens(
    client, cli, name, sample
):
    def take():
        opened = client.get_trip(name, seats=True, geometry=True)
        client.delete_trip(name)
        return opened.seats, list(opened.zones.items()), opened.geometry

    assert cli("trip", "open", name, "--layout", sample).returncode == 0
    expected = take()
    for layout in (Layout.read(sample), client.read_layout(Layout.read(sample))):
        client.open_trip(name, layout)
        assert take() == expected


@each_size
def test_a_file_is_opened_previewed_and_updated_and_each_retry_is_replayed(client, name, padding):
    for is_retry in (False, True):
        assert client.open_trip(name, drawing("1 2", padding)).replayed is is_retry
    client.confirm(client.hold(name, "1"))
    update, key = TripUpdate(layout=drawing("7 8 9", padding)), sg.new_id()
    plan = client.preview_update(name, update)
    assert len(plan.moves) == 1
    for is_retry in (False, True):
        receipt = client.update_trip(name, update, if_plan=plan, command_id=key)
        assert (receipt.moved, receipt.replayed) == (1, is_retry)
    assert seats_of(client, name) == ["7", "8", "9"]


def test_the_asyncio_client_passes_files_on(endpoint, patient, name):
    async def main():
        async with sg.AsyncClient(endpoint, options=patient) as client:
            await client.open_trip(name, drawing("1 2"))
            await client.send(commands.update_trip(name, TripUpdate(layout=drawing("1", PADDING))))
            return await client.get_trip(name), await client.read_layout(drawing("1 _ 2"))

    trip, layout = asyncio.run(main())
    assert (trip.totals.capacity, layout.name) == (1, "Van")
    assert [it and it.name for it in layout.rows[0].places] == ["1", None, "2"]


@pytest.mark.parametrize("encoding", ["cp1252", "utf-16", "utf-8-sig"])
def test_a_seat_list_keeps_its_bytes_and_returns_its_warnings(client, tmp_path, encoding):
    (path := tmp_path / "list.csv").write_bytes(SEAT_LIST.encode(encoding))
    layout = client.read_layout(Layout.read(path))
    assert layout == client.read_layout(Layout.parse(SEAT_LIST))
    assert "Théâtre €" in repr(layout)
    assert ["price" in it for it in layout.warnings] == [True]


def test_a_mapping_says_what_the_columns_of_a_seat_list_mean(client, name, tmp_path):
    text, columns = "R,S,Crew\nA,1,yes\nA,2,\n", "R=row, S=seat, Crew=blocked"
    (path := tmp_path / "list.csv").write_bytes(text.encode("utf-16"))
    with pytest.raises(LayoutError, match=r'mapping "R=\?, S=\?, Crew=\?"'):
        client.open_trip(name, Layout.read(path))
    layout = Layout.read(path, columns=columns)
    assert pickle.loads(pickle.dumps(layout)) == layout != Layout.read(path)
    assert client.read_layout(layout) == client.read_layout(Layout.parse(text, columns=columns))
    assert client.open_trip(name, layout).places == 1


def test_a_layout_that_is_no_file_is_read_as_it_is(client):
    assert client.read_layout(grid := Layout.grid(2)) is grid
    with pytest.raises(InvalidRequestError, match=r"layout: 'coach\.json' is not a valid Layout"):
        client.read_layout("coach.json")


@each_call
@each_size
def test_an_error_has_a_location_and_a_hint(client, trip, call, padding):
    layout, line = Layout.parse(padding + MISSPELLED, "coach.json"), padding.count("\n") + 3
    with pytest.raises(LayoutError, match="did you mean `First`") as raised:
        call(client, trip, layout)
    error = raised.value
    assert (error.code, error.field, error.file) == (sg.Code.INVALID_LAYOUT, "layout", "coach.json")
    assert (error.line, error.column, error.path) == (line, 48, "rows[1].zone")
    assert str(error).startswith(f"coach.json:{line}:48: rows[1].zone: ")


@each_call
def test_an_empty_file_is_an_error_without_a_location(client, trip, tmp_path, call):
    (path := tmp_path / os.fsdecode(b"\xff.txt")).touch()
    with pytest.raises(LayoutError, match="the file is empty") as raised:
        call(client, trip, Layout.read(path))
    assert (raised.value.line, raised.value.column, raised.value.path) == (None, None, "")


def test_a_missing_or_oversized_file_fails_before_any_call(tmp_path):
    with pytest.raises(LayoutError, match="cannot be read: No such file") as raised:
        Layout.read(path := tmp_path / "x")
    assert raised.value.file == str(path)
    path.touch()
    os.truncate(path, (64 << 20) + 1)
    with pytest.raises(LayoutError, match="exceeds the limit of 67108864 bytes"):
        Layout.read(path)


@pytest.mark.parametrize("attribute", ["rows", "zones", "name", "geometry", "warnings"])
def test_an_attribute_of_a_file_names_its_replacement(attribute):
    with pytest.raises(AttributeError, match=rf"client\.read_layout\(layout\)\.{attribute}"):
        getattr(drawing("1"), attribute)


def test_a_file_is_a_value_like_any_layout():
    layout = drawing("1")
    assert {layout} == {pickle.loads(pickle.dumps(layout)), copy.deepcopy(layout), drawing("1")}
    assert layout not in (drawing("2"), Layout.grid(1))
    assert "27 bytes" in repr(TripUpdate(layout=layout))
    with pytest.raises(InvalidRequestError, match=r"^title: "):
        commands.open_trip("trip", layout, title=5)


@each_call
@pytest.mark.parametrize(
    ("code", "field"), [("INVALID_LAYOUT", "layout"), ("INVALID_ARGUMENT", "part")]
)
@story
async def test_a_node_that_cannot_read_files_is_named_as_the_cause(world, call, code, field):
    cluster, client = world.cluster(), await world.connect()
    cluster.answer = lambda it: it.refuse(code, field=field, message="has no zones")
    error = await failure(call(client, "trip", drawing("1")), InvalidRequestError)
    assert (error.field, "cannot read layout files; upgrade" in str(error)) == ("layout", True)
    error = await failure(client.open_trip("trip", Layout(zones=())), InvalidRequestError)
    assert str(error) == "has no zones"


def test_geometry_is_stored_replaced_and_read_on_request(client, name):
    rows = [{"pattern": "AB", "curve": 300}]
    file = Layout.parse(json.dumps({"name": "Hall", "zones": [{"name": "Z"}], "rows": rows}))
    layout = client.read_layout(file)
    client.open_trip(name, file)
    held, before = client.hold(name, "1A"), client.get_trip(name)
    assert before.geometry is None
    assert client.get_trip(name, geometry=True).geometry == layout.geometry is not None

    drawn = Geometry(shapes=(Shape(points=(0, 0, -5, 0, 0, 5), label="Bar"),))
    client.update_trip(name, TripUpdate(layout=replace(layout, geometry=drawn)))
    after = client.get_trip(name, geometry=True)
    assert after.geometry == drawn
    assert after.geometry_id not in (0, before.geometry_id)
    assert client.get_hold(name, held.id).seats == ("1A",)


@pytest.mark.parametrize(
    ("geometry", "cause"),
    [
        (Geometry(x=[0.5]), "x: 0.5 is not a 32-bit integer"),
        (Geometry(row_labels="AB"), "row_labels: 'AB' is one string"),
        (Geometry(shapes=[Shape(points=(), kind="stage")]), r"shapes\[0\].kind"),
        (Geometry(x=[1], y=[1]), "one element per seat"),
    ],
)
def test_a_bad_geometry_names_its_cause(client, name, geometry, cause):
    with pytest.raises(InvalidRequestError, match=cause):
        client.open_trip(name, replace(Layout.grid(1), geometry=geometry))
