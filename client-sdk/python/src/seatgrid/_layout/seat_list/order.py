"""Derives the order of a row's seats, and its gaps, from their numbers."""

from dataclasses import dataclass
from itertools import groupby, pairwise

from seatgrid._definition import Place
from seatgrid._layout.seat_list.cells import number


@dataclass(slots=True)
class Listed:
    seat: Place
    label: str
    line: int
    gap_follows: bool = False


def arrange(seats: list[Listed]) -> bool:
    """Sorts numbered seats, unless they are listed with gaps or in a walking order.

    Marks a gap where numbers are missing. Returns whether seats got other neighbours than in the
    list.
    """
    if any(number(it.label) is None for it in seats):
        return False
    numbers = [int(it.label) for it in seats]
    sorts = not any(it.gap_follows for it in seats) and not _is_walking_order(numbers)
    is_reordered = sorts and sorted(numbers) not in (numbers, numbers[::-1])
    if sorts:
        seats.sort(key=lambda it: int(it.label))
        numbers.sort()
    steps = _steps(numbers)
    usual = 2 if 2 * steps.count(2) > len(steps) else 1
    for seat, step in zip(seats, steps, strict=False):
        seat.gap_follows |= step > usual
    return is_reordered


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
