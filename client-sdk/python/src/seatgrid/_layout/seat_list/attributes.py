"""Reads the words in the attribute columns of a seat list."""

import re
from dataclasses import replace

from seatgrid._enums import Attribute
from seatgrid._layout.seat_list.cells import attribute, is_among, keyword, value
from seatgrid._layout.seat_list.columns import Columns
from seatgrid._layout.seat_list.header import Header
from seatgrid._layout.seat_list.records import records
from seatgrid._layout.seat_list.totals import ends_in_total
from seatgrid._layout.seat_list.warnings import Warnings, quoted

_YES = "yes y x 1 true ja j wahr oui sí si ✓ ✔"
NO = "no n 0 false nein falsch non - none standard regular normal seat"
_MIDDLE = "middle middleseat centre center mitte milieu"
BERTHS = Attribute.BERTH_LOWER | Attribute.BERTH_MIDDLE | Attribute.BERTH_UPPER
# Words that are clear only in a column of positions.
_POSITIONS = {
    "w": Attribute.WINDOW,
    "a": Attribute.AISLE,
    "m": Attribute.NONE,
    "single solo windowaisle einzelplatz isolée": Attribute.WINDOW | Attribute.AISLE,
}
# Words that are clear only in a column of berths. A side berth lies along the aisle.
_LEVELS = {
    "lower lb bottom unten bas basse": Attribute.BERTH_LOWER,
    "middle mb mitte milieu": Attribute.BERTH_MIDDLE,
    "upper ub top oben haut haute": Attribute.BERTH_UPPER,
    "sidelower sl": Attribute.BERTH_LOWER | Attribute.AISLE,
    "sidemiddle sm": Attribute.BERTH_MIDDLE | Attribute.AISLE,
    "sideupper su": Attribute.BERTH_UPPER | Attribute.AISLE,
}


def words(cell: str) -> list[str]:
    return [word for part in re.split("[,;|]", cell) if (word := part.strip())]


def meaning(columns: Columns, column: int, word: str) -> Attribute | None:
    """The attributes that a word sets in this column, or `None` if the word is unknown."""
    if (own := columns.attributes[column]) and is_among(_YES, word):
        return own
    key = keyword(word)
    special = {columns.position: _POSITIONS, columns.berth: _LEVELS}.get(column, {})
    for names, found in special.items():
        if is_among(names, key):
            return found
    if found := attribute(key):
        return found
    return Attribute.NONE if is_among(NO, word) or is_among(_MIDDLE, key) else None


def without_misread_columns(text: str, header: Header, warnings: Warnings) -> Header:
    """Drops each ambiguous column that has an unknown number or letter.

    In a hall, `Aisle` may be the number of an entrance, and its `1` does not mean yes.
    """
    columns = header.columns
    ambiguous = [it for it in (columns.aisle, columns.position, columns.berth) if it is not None]
    if not ambiguous:
        return header
    kept = dict(columns.attributes)
    for line, record in records(text, header.offset, header.delimiter, header.line):
        for column in ambiguous:
            cell = value(record[column]) if column < len(record) else ""
            heading = header.headings[column]
            if column not in kept or cell == heading:
                continue
            unknown = (it for it in words(cell) if meaning(columns, column, it) is None)
            # A line of totals may count the marks.
            if any(map(_is_code, unknown)) and not any(map(ends_in_total, record)):
                warnings.add(line, f"{quoted(cell)} is not a known value of {quoted(heading)}")
                del kept[column]
    return replace(header, columns=replace(columns, attributes=kept))


def _is_code(word: str) -> bool:
    return len(word) == 1 or word[0] in "0123456789"
