"""Derives the order of a row's seats, and its gaps, from coordinates."""

import math
from itertools import pairwise
from typing import NamedTuple

from seatgrid._definition import Place
from seatgrid._layout.frame import total

_MAX_GAPS = 8
# An order replaces a preferred one only if its path is shorter than this fraction.
_CLEARLY_SHORTER = 0.98


class Placed(NamedTuple):
    seat: Place
    label: str
    x: float
    y: float


def arrange(seats: list[Placed]) -> list[Placed | None]:
    """Puts neighbours next to each other and inserts gaps where the spacing is unusually wide."""
    xs, ys = [it.x for it in seats], [it.y for it in seats]
    is_horizontal = max(xs) - min(xs) >= max(ys) - min(ys)
    order = sorted(seats, key=lambda it: it.x if is_horizontal else it.y)
    for other in (seats, _around(seats, total(xs) / len(xs), total(ys) / len(ys))):
        if total(_distances(other)) < _CLEARLY_SHORTER * total(_distances(order)):
            order = other
    distances = _distances(order)
    # The pitch is the lower quartile: in a row of pairs, half of the distances are aisles.
    pitch = sorted(distances)[len(distances) // 4] if distances else 0
    places: list[Placed | None] = [order[0]]
    for placed, distance in zip(order[1:], distances, strict=True):
        if pitch > 0 and distance > 1.5 * pitch:
            places += [None] * int(min(distance / pitch - 0.5, _MAX_GAPS))
        places.append(placed)
    return places


def _distances(order: list[Placed]) -> list[float]:
    return [math.hypot(a.x - b.x, a.y - b.y) for a, b in pairwise(order)]


def _around(seats: list[Placed], x: float, y: float) -> list[Placed]:
    """The order around a table or horseshoe, starting after its widest opening."""
    order = sorted(seats, key=lambda it: math.atan2(it.y - y, it.x - x))
    _, start = max((width, at) for at, width in enumerate(_distances([order[-1], *order])))
    return order[start:] + order[:start]
