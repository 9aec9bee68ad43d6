"""Layout files. The `seatgrid` command is the reference."""

import json
import math
import os
import random
import re
from dataclasses import replace
from pathlib import Path

import pytest

from seatgrid import Geometry, InvalidRequestError, Layout, LayoutError, Shape, TripUpdate, new_id
from seatgrid._layout import limits

ROOT = Path(__file__).resolve().parents[3]
SAMPLES = sorted((ROOT / "samples" / "layouts").iterdir())
SAMPLES += sorted((ROOT / "client-sdk" / "conformance" / "layouts").iterdir())
STADIUM = ROOT.parent / "shared" / "data" / "stadium-plan" / "plan.json"
FUZZ_CASES = int(os.getenv("SEATGRID_FUZZ_CASES", 100))

RARE_JSON = """/* What the samples do not use. */ {
  "format": "1", "name": "a // b", "first_number": 7.0, "zone": "Z", # A comment.
  "zones": [{"name": "Z"}, {"name": "Y", "seats": ["E\u0301"]}, {"name": "S", "capacity": 3},],
  "columns": {"3": ["Power"]}, "ranks": {"2": ["É"]}, "focal_point": ["x", 5],
  "units": [["x", "É"], [5]],
  "sections": [
    {"names": [1, "b"], "seat_name": "{section}{row:02}-{number:3}", "derive": ["aisle"], "rows":
      {"from": "A", "to": "G", "step": 2, "except": ["C"], "pattern": "3..1 __ L1"}},
    {"name": "c", "rank": 9, "rows": [["É", null, 5], {"row": 4, "places":
      [{"name": "x", "zone": "Y", "rank": 1, "attributes": ["limited_view"]}]}]}]}"""
RARE_DRAWING = (
    "\ufeffName: Ferry\rstanding: Sun deck 40\rzone: A\rbow | 1 2 __ 3,4\rcoach: upper\r"
    "derive: window\rzone: B\r5 _ 6 7\rrank 1: 7\rfocal_point: 2\rextra_legroom: 5 # Stairs."
)
TABLE = [
    {"seat_guid": guid, "seat_number": 1, "position": {"x": math.cos(at), "y": str(math.sin(at))}}
    for guid, at in [("a", 0), ("a", 2), (None, 1), ("x" * 33, 3.1), ("b", 4.1)]
] + [{"seat_guid": "0190f3a2-7b1c-7fff-bfff-ffffffffffff", "position": {"x": 0.3, "y": -1}}]
RARE_PLAN = json.dumps({"zones": [{"name": "ö" * 40, "rows": [{"seats": TABLE}, {"seats": []}]}]})
TEXTS = {f"{path.parent.parent.name}-{path.name}": path.read_bytes().decode() for path in SAMPLES}
TEXTS |= {"json": RARE_JSON, "drawing": RARE_DRAWING, "plan": RARE_PLAN}
TEXTS["far-plan"] = RARE_PLAN.replace("0.3", "1e7")
# The arena is mutated with four seats per section, because opening all its seats takes seconds.
SMALL_ARENA = re.sub(r'("to": |1\.\.)\d+', r"\g<1>2", TEXTS["samples-arena-50000.json"])
SMALL_TEXTS = [SMALL_ARENA if "arena" in name else text for name, text in TEXTS.items()]
ODD_VALUES = ["null", "true", "[]", "{}", "-1", "0", "2.5", "1e308", "1e999", "9" * 30, '""']
ODD_VALUES += ['" 2"', '"\\ud800"', '"\\u001b"', '"{place"', '"1..99999"', '"_"', '"ß"', ""]


class Lengths(tuple):
    """Sines differ in their last bit between libraries, which can change the rounding."""

    def __eq__(self, other):
        pairs = zip(self, other, strict=False)
        return len(self) == len(other) and all(abs(a - b) <= 1 for a, b in pairs)

    __hash__ = None


def approximate(geometry):
    return geometry and replace(
        geometry,
        x=Lengths(geometry.x),
        y=Lengths(geometry.y),
        sections=[replace(it, outline=Lengths(it.outline)) for it in geometry.sections],
        shapes=[replace(it, points=Lengths(it.points)) for it in geometry.shapes],
    )


@pytest.fixture
def read_both(client, cli):
    """Opens a file with both parsers. A result is `None` if the file is rejected."""

    def take(trip):
        opened = client.get_trip(trip, seats=True, geometry=True)
        client.delete_trip(trip)
        return opened.seats, list(opened.zones.items()), approximate(opened.geometry)

    def read(path):
        ours, theirs = str(new_id()), str(new_id())
        is_rejected = cli("trip", "open", theirs, "--layout", path).returncode
        expected = None if is_rejected else take(theirs)
        try:
            client.open_trip(ours, Layout.read(path))
        except LayoutError:
            return None, expected
        return take(ours), expected

    return read


def mutated(seed):
    """A sample in which a few values or words are replaced."""
    rng = random.Random(seed)
    parts = re.split(r'("[^"]*"|[\w.]+)', rng.choice(SMALL_TEXTS))
    for _ in range(rng.choice((1, 1, 2))):
        at = rng.randrange(1, len(parts), 2)
        similar = [it for it in parts[1::2] if it.isdigit() == parts[at].isdigit()]
        parts[at] = rng.choice(rng.choice((ODD_VALUES, similar, similar)))
    return "".join(parts)


@pytest.mark.parametrize("sample", TEXTS)
def test_a_sample_gives_the_same_trip_as_in_rust(read_both, tmp_path, sample):
    (path := tmp_path / sample).write_bytes(TEXTS[sample].encode())
    found, expected = read_both(path)
    assert found == expected is not None


@pytest.mark.skipif(not STADIUM.exists(), reason="the stadium plan is absent")
def test_a_real_stadium_plan_gives_the_same_trip_as_in_rust(read_both):
    found, expected = read_both(STADIUM)
    assert found == expected is not None


@pytest.mark.parametrize("encoding", ["cp1252", "utf-16-le", "utf-16-be", "utf-8"])
def test_a_seat_list_is_read_in_the_encodings_of_spreadsheets(read_both, tmp_path, encoding):
    text = TEXTS["conformance-seat-list.csv"]
    (path := tmp_path / "list").write_bytes(f"\ufeff{text}".encode(encoding, errors="ignore"))
    found, expected = read_both(path)
    assert found == expected is not None
    assert Layout.read(path) == Layout.parse(text)
    assert Layout.read(path).name == 'Théâtre "Nord" \N{EN DASH} €'


def test_geometry_is_stored_replaced_and_read_on_request(client, name):
    layout = Layout.parse(TEXTS["conformance-geometry.json"])
    client.open_trip(name, layout)
    held, before = client.hold(name, "F1"), client.get_trip(name)
    assert before.geometry is None
    assert client.get_trip(name, geometry=True).geometry == layout.geometry

    drawn = Geometry(shapes=(Shape(points=(0, 0, -5, 0, 0, 5), label="Bar", section=0),))
    client.update_trip(name, TripUpdate(layout=replace(layout, geometry=drawn)))
    after = client.get_trip(name, geometry=True)
    assert after.geometry == drawn
    assert after.geometry_id not in (0, before.geometry_id)
    assert client.get_hold(name, held.id).seats == ("F1",)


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


def test_mutated_samples_give_the_same_result_as_in_rust(read_both, tmp_path):
    for seed in range(FUZZ_CASES):
        (path := tmp_path / "layout").write_bytes(mutated(seed).encode())
        found, expected = read_both(path)
        assert found == expected, f"seed {seed}"


def test_damaged_text_raises_only_printable_layout_errors():
    messages = []
    for seed in range(20 * FUZZ_CASES):
        rng, text = random.Random(-seed), mutated(seed)
        at, inserted = rng.randrange(len(text)), rng.choice(["/*", *'"\\{}[],:#|\n\0 '])
        try:
            Layout.parse(text[:at] + inserted + text[at + rng.choice((0, 1, 20)) :], "x")
        except LayoutError as error:
            messages.append(str(error))
    assert len(messages) > 10 * FUZZ_CASES
    assert [it for it in messages if not (it.startswith("x:") and it.isprintable())] == []


def test_an_error_has_a_location_and_a_hint():
    text = """{"name": "X", /* two
        zones */ "zones": [{"name": "First"}, {"name": "Second"},],
        "rows": [[], {"pattern": "AB", "zone": "Frist"}]}"""
    with pytest.raises(LayoutError, match="did you mean `First`") as raised:
        Layout.parse(text, "coach.json")
    assert (raised.value.line, raised.value.column, raised.value.path) == (3, 48, "rows[1].zone")
    assert str(raised.value).startswith("coach.json:3:48: rows[1].zone: unknown zone `Frist`")


BAD_FILES = {
    "cannot be read: No such file": None,
    "the file is empty": b" \n",
    "is not UTF-8": "name: X".encode("utf-16"),
    "nested too deeply": b"[" * 100_000,
    "is not valid JSON": b"/* " * 100_000,
    "`name` appears twice": b'{"name": "a", "name": "b"}',
    ":3: found '1A,', expected seat names": b"name: X\nzone: Z\n1A, 1B",
    "used more than once": "name: X\nzone: Z\nÉ E\u0301".encode(),
    "both forward and backward": b"name: X\nzone: Z\n1\nforward: 1\nbackward: 1",
    "unpaired surrogate": b'{"comment": "\\ud800"}',
    ":4: seat 'A-1' is already listed on line 2": b"row,seat\nA,1\n\nA,1",
    ":2: found an opening quote": b'row,seat,note\nA,1,"x\nA,2,\n',
    ":3: found seats with and without a section": b"section,row,seat\nS,A,1\n,A,2",
    ":2: seats in the range: found 999999999": b"row,seat\nA,1-999999999",
    ":2: seat '1, 2' looks like a list": b"row;seat\nA;1, 2",
    ":2: seat '12-Jan' looks like a list or a date": b"row,seat\nA,12-Jan",
    ":2: row 'A-F' looks like several rows": b"row,seat\nA-F,1",
    ":3: cell 'Total' marks a total": b"row,seat\nA,1\nTotal,1",
    "found a spreadsheet": b"PK\x03\x04\xff\nrow,seat\nA,1",
    "save the sheet as CSV": b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1",
    "rows: found 2 places on a circle of radius 1": b"""{"name": "X", "zones": [{"name": "Z"}],
        "rows": {"pattern": "AB", "curve": 1}}""",
    "seats and gaps: found 404000": b"name: X\nzone: Z\n" + (b"_" * 4000 + b"\n") * 200,
}


@pytest.mark.parametrize("cause", BAD_FILES)
def test_a_bad_file_names_its_cause(tmp_path, cause):
    if BAD_FILES[cause] is not None:
        (tmp_path / "x").write_bytes(BAD_FILES[cause])
    with pytest.raises(LayoutError, match=cause):
        Layout.read(tmp_path / "x")


def test_the_limits_are_those_of_the_rust_sdk():
    source = (ROOT / "client-sdk" / "src" / "layout" / "limits.rs").read_text()
    found = re.findall(r"const MAX_(\w+): \w+ = ([\d_ *]+)(?:\.0)?;", source)
    assert len(found) >= 10
    for name, product in found:
        assert getattr(limits, name) == math.prod(map(int, product.split("*"))), name
