"""Decides which seats of a list are adjacent. Where the list is ambiguous, the reader warns.

- In a row, a gap separates two neighbouring aisle seats, and seats of different coaches, decks or
  compartments.
- The seats of a closed compartment are adjacent, apart from its side berths.
- Without rows, numbers say nothing: 11 is beside 12 in one train, and beside 13 in another. Seats
  are adjacent only if the whole coach is listed as benches, each between a window and the aisle.

Example: 11 window, 12 aisle, 13 aisle, 14 window gives `11 12 _ 13 14`. The order window, window,
aisle, aisle does not form benches, and gives `11 _ 12 _ 13 _ 14`.
"""

from itertools import pairwise

from seatgrid._enums import Attribute
from seatgrid._layout.seat_list.attributes import BERTHS
from seatgrid._layout.seat_list.order import Listed, are_near

_UNCLEAR_AISLE = (
    "an aisle seat is sold as adjacent to neither neighbour; mark the seats on both sides of the "
    "aisle, or list it as a gap"
)
NO_AISLE = "no aisle is marked, so the whole row is sold as adjacent; mark the aisle seats"
_NO_BENCHES = (
    "the list does not show which seats are side by side, so none are sold as adjacent; add rows "
    "or compartments, or list each window seat next to its aisle seat and mark both"
)
_COMPARTMENT_SEATS = 12
_BENCH_SEATS = 3
# Seats without rows are drawn in lines of at most this many.
_LINE_SEATS = 4
_SIDES = Attribute.WINDOW | Attribute.AISLE


def separate_row(seats: list[Listed]) -> str | None:
    """Adds the gaps of a row that is in its final order. Returns a warning."""
    for left, right in pairwise(seats):
        left.gap_follows |= left.parts != right.parts
    # Gap `i` is before seat `i`. The gaps that are added below explain no further aisle seat.
    gaps = [False, *(it.gap_follows for it in seats[:-1]), False]
    warning = None
    for index, seat in enumerate(seats):
        is_beside_gap = gaps[index] or gaps[index + 1]
        if not _is_aisle(seat) or is_beside_gap:
            continue
        is_left = index > 0 and _is_aisle(seats[index - 1])
        is_right = index + 1 < len(seats) and _is_aisle(seats[index + 1])
        # At the end of a row, the aisle may run past the row.
        is_inside = 0 < index < len(seats) - 1
        is_unclear = is_inside and is_left == is_right
        if is_left or is_unclear:
            seats[index - 1].gap_follows = True
        if is_right or is_unclear:
            seat.gap_follows = True
        if is_unclear:
            warning = _UNCLEAR_AISLE
    return warning


def shows_aisle(seat: Listed) -> bool:
    return _is_aisle(seat) or seat.gap_follows


def may_hide_aisle(seats: list[Listed], has_coaches: bool) -> bool:
    """Whether a row of a vehicle has three seats side by side."""
    is_vehicle = has_coaches or any(Attribute.WINDOW in it.seat.attributes for it in seats)
    has_berths = any(it.seat.attributes & BERTHS for it in seats)
    has_three = any(not a.gap_follows and not b.gap_follows for a, b in pairwise(seats[:-1]))
    return is_vehicle and has_three and not has_berths


def is_closed(compartment: list[Listed]) -> bool:
    """False for a saloon or an open bay, through which the aisle runs."""
    # A closed compartment has one seat on each side of its door.
    aisle_seats = sum(_is_aisle(it) and not _is_side_berth(it) for it in compartment)
    return len(compartment) <= _COMPARTMENT_SEATS and aisle_seats <= 2


def separate_compartment(seats: list[Listed]) -> None:
    for left, right in pairwise(seats):
        crosses_aisle = _is_side_berth(left) != _is_side_berth(right)
        left.gap_follows |= crosses_aisle or left.parts != right.parts


def separate_benches(seats: list[Listed]) -> tuple[list[list[Listed]], str | None]:
    """Divides seats without rows into the lines of a drawing. Also returns a warning."""
    benches = _benches(seats)
    lines: list[list[Listed]] = []
    for bench in benches or [[it] for it in seats]:
        bench[-1].gap_follows = False
        if lines and len(lines[-1]) + len(bench) <= _LINE_SEATS:
            lines[-1][-1].gap_follows = True
            lines[-1] += bench
        else:
            lines.append(bench)
    return lines, _NO_BENCHES if benches is None and len(seats) > 1 else None


def _benches(seats: list[Listed]) -> list[list[Listed]] | None:
    """Returns `None` if any seat does not fit, because the other benches may then be accidents."""
    benches: list[list[Listed]] = []
    bench: list[Listed] = []
    for seat in seats:
        if bench and not _continues(bench, seat):
            return None
        if not bench and not _sides(seat):
            return None
        bench.append(seat)
        if _sides(bench[0]) | _sides(seat) == _SIDES:
            benches.append(bench)
            bench = []
    return None if bench else benches


def _continues(bench: list[Listed], seat: Listed) -> bool:
    last = bench[-1]
    repeats_side = _sides(bench[0]) & _sides(seat)
    is_apart = last.gap_follows or last.parts != seat.parts or not are_near(last, seat)
    return len(bench) < _BENCH_SEATS and not repeats_side and not is_apart


def _sides(seat: Listed) -> Attribute:
    return seat.seat.attributes & _SIDES


def _is_aisle(seat: Listed) -> bool:
    return Attribute.AISLE in seat.seat.attributes


def _is_side_berth(seat: Listed) -> bool:
    return _is_aisle(seat) and bool(seat.seat.attributes & BERTHS)
