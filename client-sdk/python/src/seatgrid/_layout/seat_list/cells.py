"""The values in the cells of a seat list: numbers, ranges, placeholders and attributes."""

import re
from itertools import pairwise

from seatgrid._enums import Attribute
from seatgrid._layout import limits
from seatgrid._layout.builder import ATTRIBUTES, canonical
from seatgrid._layout.problem import ParseError, check_count

# `1 A 12` may be the name of one seat, so the words are in lower case.
_RANGE_WORDS = "to|a|al|au|bis|tot|t/m|til|till|do|hasta|até|ate\u0301"
# Hyphens, dashes, the minus sign, tildes and the ellipsis.
_RANGE_SIGNS = r"-\u2010-\u2014\u2212~\u301c\uff5e\u2026"
_TO = rf" *(?:\.\.|[{_RANGE_SIGNS}]|à|a\u0300|до|至| (?:{_RANGE_WORDS}) ) *"
_NUMBERS = re.compile(f"([0-9]{{1,9}}){_TO}([0-9]{{1,9}})")
_LETTERS = re.compile(f"[A-Z]{_TO}[A-Z]|[a-z]{_TO}[a-z]")
_LIST_SEPARATORS = "-\N{EN DASH}\N{EM DASH}/&+,; \N{NO-BREAK SPACE}"
_CONJUNCTION = re.compile("to|thru|through|and|bis|und", re.I | re.A)
# A spreadsheet turns `1-12` into a date such as `12-Jan`.
_MONTH = re.compile("jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|mrz|mai|okt|dez", re.I | re.A)
_PLACEHOLDERS = "aisle gangway gap gang stairs pillar empty none n/a nan"
# As a heading, these may also be the entrance through which a seat is reached.
AISLES = "aisle gang couloir pasillo corridoio gangpad"
# The keywords of each attribute, in a heading or a cell.
_KEYWORDS = {
    "accessible": (
        "accessible accessibility wheelchair wheelchairspace wheelchairplace wheelchairseat "
        "wheelchairaccessible ada rollstuhl rollstuhlplatz pmr"
    ),
    "companion": "companion companionseat carer begleitung begleitplatz",
    "limited_view": "limitedview restrictedview obstructedview",
    "extra_legroom": "extralegroom",
    "aisle": f"aisleseat gangplatz {AISLES}",
    "window": "window windowseat fenster fensterplatz fenêtre ventana ventanilla finestrino raam",
    "berth_lower": "lowerberth",
    "berth_middle": "middleberth",
    "berth_upper": "upperberth",
}
_ATTRIBUTES = {word: ATTRIBUTES[name] for name, it in _KEYWORDS.items() for word in it.split()}


def is_among(words: str, word: str) -> bool:
    """Ignores the case of ASCII letters."""
    return word.encode().lower() in words.encode().split()


def keyword(cell: str) -> str:
    """A cell in lower case, without spaces and punctuation."""
    return "".join(filter(str.isalnum, canonical(cell))).lower()


def attribute(word: str) -> Attribute:
    return _ATTRIBUTES.get(word, Attribute.NONE)


def number(text: str) -> int | None:
    return int(text) if re.fullmatch("[0-9]{1,64}", text) and int(text) < 2**32 else None


def value(cell: str) -> str:
    """A cell without surrounding space. The whole number `12.0` is `12`."""
    cell = cell.strip()
    return cell[:-2] if cell.endswith(".0") and number(cell[:-2]) is not None else cell


def is_formula_error(cell: str) -> bool:
    """Such as `#N/A`, `#REF!` or `###`."""
    return cell.startswith("#") and (cell[-1] in "!?#" or is_among("#n/a #nv", cell))


def is_placeholder(cell: str) -> bool:
    """Whether a cell is empty or says that there is no seat."""
    is_punctuation = not cell.strip("-\N{EN DASH}\N{EM DASH}_*?|")
    return is_punctuation or is_among(_PLACEHOLDERS, cell) or is_formula_error(cell)


def is_range(cell: str) -> bool:
    return bool(_NUMBERS.fullmatch(cell) or _LETTERS.fullmatch(cell))


def may_be_range(cell: str) -> bool:
    """Whether two numbers have other text between them than in the names `1.5` and `101-B-12`."""
    between = re.split(r"[0-9\uff10-\uff19]+", cell)[1:-1]
    return any(re.search("[^-./_A-Z]", it) for it in between)


def check_single(noun: str, plural: str, cell: str, line: int) -> None:
    """Refuses a cell that names several rows, coaches or compartments."""
    if is_range(cell) or _names_several(cell):
        reason = f"looks like several {plural} or a date; expected one {noun} per line"
        raise ParseError(f"{noun} {cell!r} {reason}", line)


def seats(cell: str, line: int) -> list[str]:
    """The labels of the seats that a cell names."""
    if numbers := _NUMBERS.fullmatch(cell):
        values = _inclusive(int(numbers[1]), int(numbers[2]))
        check_count("seats in the range", len(values), limits.PLACES_PER_ROW, line)
        width = len(min(numbers[1], numbers[2], key=int))
        return [str(it).zfill(width) for it in values]
    if _LETTERS.fullmatch(cell):
        return list(map(chr, _inclusive(ord(cell[0]), ord(cell[-1]))))
    if _names_several(cell):
        expected = "one seat, or a range such as 1-12 or A-F"
        raise ParseError(f"seat {cell!r} looks like a list or a date; expected {expected}", line)
    return [cell]


def _inclusive(first: int, last: int) -> range:
    return range(first, last + 1) if first <= last else range(first, last - 1, -1)


def _names_several(cell: str) -> bool:
    """Whether two neighbouring parts are numbers or a date, or all parts are single letters."""
    # One dot may be a decimal point.
    separators = _LIST_SEPARATORS + ("." if cell.count(".") > 1 else "")
    parts = [it for it in re.findall(f"[^{separators}]+", cell) if not _CONJUNCTION.fullmatch(it)]
    if len(parts) < 2:
        return False
    numeric = [re.search("[0-9]", it) or _MONTH.fullmatch(it) for it in parts]
    are_letters = all(re.fullmatch("[A-Za-z]", it) for it in parts)
    return are_letters or any(map(all, pairwise(numeric)))
