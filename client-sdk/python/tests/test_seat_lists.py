"""The corpus of seat lists that all SDKs read."""

import json
from pathlib import Path

import pytest

from seatgrid import Layout, LayoutError

CORPUS = Path(__file__).resolve().parents[2] / "conformance" / "seat-lists"
EXPECTED = json.loads((CORPUS / "expected.json").read_bytes())


def describe(layout):
    def place(seat):
        zone = "" if seat.zone == layout.zones[0].name else f"/{seat.zone}"
        attributes = "".join(f"+{it.name.lower()}" for it in seat.attributes)
        return seat.name + zone + attributes + (f"#{seat.rank}" if seat.rank else "")

    return {
        "zones": [f"{it.name} {it.capacity}" if it.capacity else it.name for it in layout.zones],
        "rows": [" ".join(place(it) if it else "_" for it in row.places) for row in layout.rows],
        "warnings": list(layout.warnings),
    }


@pytest.mark.parametrize("file", EXPECTED)
def test_the_corpus_is_read_as_expected(file):
    if "error" in (expected := EXPECTED[file]):
        with pytest.raises(LayoutError, match=expected["error"]) as raised:
            Layout.read(CORPUS / file)
        assert raised.value.line == expected["line"]
    else:
        assert describe(Layout.read(CORPUS / file)) == expected


def test_lines_and_warnings_are_limited():
    def read(line):
        return Layout.parse(f"row,seat\r\nA,1\r\n{line}\r\nA,2")

    assert describe(read("," * 262_144))["rows"] == ["A-1 A-2"]
    for line in ("," * 262_145, "€" * 100_000, ('"\n"' + "," * 100_000) * 3):
        with pytest.raises(LayoutError, match=":3: found a line of more than 262144 bytes"):
            read(line)
    warnings = read("A,-\n\n" * 12 + "," + ",x" * 150).warnings
    assert warnings[0].startswith("lines 3, 5, 7, 9, 11, 13, 15, 17, 19, 21 and more: ")
    assert warnings[100:] == ("and 51 more",)
