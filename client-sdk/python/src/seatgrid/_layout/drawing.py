"""Reads text drawings: one line per row, one word per seat, and `_` for a gap."""

import re

from seatgrid._definition import Layout, Place
from seatgrid._enums import Attribute
from seatgrid._layout import limits
from seatgrid._layout.builder import ATTRIBUTES, DERIVABLE, Builder, Mark, NamedRow
from seatgrid._layout.frame import ORIGIN
from seatgrid._layout.geometry import PlacedDeck, default_label
from seatgrid._layout.problem import ParseError, check_count, to_integer, unknown

_KEYS = ("name", "zone", "standing", "deck", "coach", "section", "derive", "focal_point", "rank N")


def read(text: str) -> Layout:
    drawing = _Drawing()
    for number, line in enumerate(re.finditer(r".*\n|.+", text), 1):
        content = line[0].partition("#")[0].strip()
        check_count("bytes in the line", len(content.encode()), limits.LINE_BYTES, number)
        key, colon, value = content.partition(":")
        if colon:
            drawing.read_setting(key.strip().lower(), value.strip(), number)
        elif content:
            drawing.read_row(content, number)
    if drawing.name is None:
        raise ParseError("`name: …` is missing")
    drawing.builder.geometry.end_deck(drawing.deck)
    return drawing.builder.finish(*drawing.name)


class _Drawing:
    """The settings that apply to the following rows."""

    def __init__(self) -> None:
        self.builder = Builder()
        #: The layout's name and its line.
        self.name: tuple[str, int] | None = None
        self._zone: str | None = None
        self.deck, self._rows_of_deck = PlacedDeck("", ""), 0
        self._derive = Attribute.NONE

    def read_setting(self, key: str, value: str, line: int) -> None:
        match key:
            case "name":
                self.name = value, line
            case "zone":
                self._zone = self.builder.numbered(value, line, declare=True)
            case "standing":
                if len(words := value.rsplit(maxsplit=1)) != 2:
                    raise ParseError("expected a zone and a capacity: `standing: Floor 400`", line)
                capacity = to_integer("capacity", words[1], 1, limits.CAPACITY, line)
                self.builder.declare(words[0], capacity, line)
            case "deck" | "coach" | "section":
                self.builder.geometry.end_deck(self.deck)
                self.deck = PlacedDeck(value, default_label(key.title(), value))
                self._rows_of_deck = 0
            case "derive":
                self._derive = Attribute.NONE
                for word in value.lower().split():
                    if word not in DERIVABLE:
                        raise unknown("attribute", word, DERIVABLE, line)
                    self._derive |= ATTRIBUTES[word]
            case _:
                self.builder.mark(_mark(key, value.split(maxsplit=limits.SEATS), line))

    def read_row(self, content: str, line: int) -> None:
        if self._zone is None:
            allowed = (
                "`{` to begin JSON, `name: …` and `zone: …` to begin a drawing, "
                "or the headings `row` and `seat` of a seat list, or `coach` and `seat`"
            )
            raise ParseError(f"found {content!r}, expected {allowed}", line)
        self._rows_of_deck += 1
        name, drawn = content.split("|", 1) if "|" in content else (self._rows_of_deck, content)
        places: list[Place | None] = []
        for word in drawn.split(maxsplit=limits.PLACES_PER_ROW):
            # Detects `1A, 1B` and `1A;1B;1C`, but allows a name such as `3,12`.
            if word.endswith((",", ";")) or word.count(",") + word.count(";") > 1:
                raise ParseError(f"found {word!r}, expected seat names separated by spaces", line)
            places += [Place(word, self._zone)] if word.strip("_") else [None] * len(word)
        row = NamedRow(str(name).strip(), self.deck.name, places)
        self.builder.add_row(row, line, self._derive)
        self.builder.geometry.add_row(row.name, (("", ORIGIN) for seat in places if seat))


def _mark(key: str, seats: list[str], line: int) -> Mark:
    if key == "focal_point":
        return Mark(seats, line, is_focal_point=True)
    if key.startswith("rank "):
        rank = to_integer("rank", key.removeprefix("rank "), 1, limits.RANK, line)
        return Mark(seats, line, rank=rank)
    if key not in ATTRIBUTES:
        raise unknown("key", key, (*_KEYS, *ATTRIBUTES), line)
    return Mark(seats, line, attributes=ATTRIBUTES[key])
