"""Derives the order of rows and seats, and the gaps in a row, from their numbers."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise
from typing import Any

from seatgrid._definition import Place
from seatgrid._layout.seat_list.cells import number

_SEATS_SORTED = "the row's seats are sorted by number, not kept in the listed order"
_ROWS_SORTED = "the rows are sorted by number, not kept in the listed order"
_LETTERS_KEPT = "letters in the order A, AA, B are kept in that order"
_JUMP_KEPT = "seats are sold as adjacent although their numbers jump; list any gap"


@dataclass(slots=True)
class Listed:
    seat: Place
    label: str
    line: int
    #: Its coach, deck and compartment.
    parts: list[str]
    gap_follows: bool = False


@dataclass(slots=True)
class ListedRow:
    #: Empty for the seats that have no row.
    name: str
    is_compartment: bool
    seats: list[Listed]


def arrange_rows(rows: list[ListedRow]) -> str | None:
    """Sorts numbered rows, and those that were sorted as text. Returns a warning."""
    names = [row.name for row in rows]
    are_numbers = all(number(name) is not None for name in names)
    if not are_numbers and not _are_numbers_in_text_order(names):
        return _LETTERS_KEPT if _are_letters_in_text_order(names) else None
    rows.sort(key=lambda row: _split_number(row.name) or ())
    return None if are_numbers else _ROWS_SORTED


def arrange(seats: list[Listed]) -> str | None:
    """Sorts numbered seats, unless they are listed with gaps or in a walking order.

    Marks a gap where numbers are missing. Labels such as `A10` count as numbers only if they were
    sorted as text. Returns a warning.
    """
    labels, has_gaps = [it.label for it in seats], any(it.gap_follows for it in seats)
    is_text_order = not has_gaps and _are_numbers_in_text_order(labels)
    if not is_text_order and any(number(label) is None for label in labels):
        if _are_letters_in_text_order(labels):
            return _LETTERS_KEPT
        return _JUMP_KEPT if _has_jump(seats) else None
    listed = _numbers(seats)
    sorts = is_text_order or (not has_gaps and not _is_walking_order(listed))
    if sorts:
        seats.sort(key=lambda it: _split_number(it.label) or ())
    steps = _steps(_numbers(seats))
    usual = 2 if 2 * steps.count(2) > len(steps) else 1
    for seat, step in zip(seats, steps, strict=False):
        seat.gap_follows |= step > usual
    return _SEATS_SORTED if is_text_order or (sorts and not _is_monotonic(listed)) else None


def undo_text_order(seats: list[Listed]) -> None:
    """Sorts seats by number if a spreadsheet has sorted them as text."""
    has_gaps = any(it.gap_follows for it in seats)
    if not has_gaps and _are_numbers_in_text_order([it.label for it in seats]):
        seats.sort(key=lambda it: _split_number(it.label) or ())


def are_near(first: Listed, second: Listed) -> bool:
    """False if their numbers differ by more than 2."""
    return all(step <= 2 for step in _steps(_numbers([first, second])))


def _split_number(label: str) -> tuple[str, int, str] | None:
    """The last number of a label, with the text before and after it."""
    match = re.search("([0-9]+)([^0-9]*)$", label)
    if match is None or (value := number(match[1])) is None:
        return None
    return label[: match.start()], value, match[2]


def _numbers(seats: list[Listed]) -> list[int]:
    return [parts[1] for it in seats if (parts := _split_number(it.label))]


def _are_numbers_in_text_order(labels: list[str]) -> bool:
    """As in A1, A10, A2."""
    if not _is_monotonic(labels):
        return False
    parts = list(map(_split_number, labels))
    return None not in parts and not _is_monotonic(parts)


def _are_letters_in_text_order(labels: list[str]) -> bool:
    """As in A, AA, B. Halls put AA before A or after Z, so the right order is not known."""
    are_short = all(re.fullmatch("[A-Za-z]{1,2}", label) for label in labels)
    return are_short and _is_monotonic(labels) and not _is_monotonic(list(map(len, labels)))


def _has_jump(seats: list[Listed]) -> bool:
    """Whether seats such as A1 and A10 are adjacent."""
    labels = ((a.label, b.label) for a, b in pairwise(seats) if not a.gap_follows)
    parts = (map(_split_number, pair) for pair in labels)
    return any(a and b and a[0] == b[0] and abs(a[1] - b[1]) > 2 for a, b in parts)


def _is_monotonic(items: Sequence[Any]) -> bool:
    return all(a <= b for a, b in pairwise(items)) or all(a >= b for a, b in pairwise(items))


def _is_walking_order(numbers: list[int]) -> bool:
    """Neighbours differ by at most 2, or odd and even numbers run in opposite directions."""

    def are_opposite(a: list[int], b: list[int]) -> bool:
        return min(len(a), len(b)) > 1 and a == sorted(a) and b == sorted(b, reverse=True)

    if all(step <= 2 for step in _steps(numbers)):
        return True
    sides = [list(side) for _, side in groupby(numbers, lambda it: it % 2)]
    return len(sides) == 2 and (are_opposite(*sides) or are_opposite(*reversed(sides)))


def _steps(numbers: list[int]) -> list[int]:
    return [abs(a - b) for a, b in pairwise(numbers)]
