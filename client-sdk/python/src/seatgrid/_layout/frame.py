"""Points, coordinate frames and bounding boxes. The y axis points down."""

import math
from collections.abc import Iterable, Sequence
from functools import reduce
from operator import add
from typing import NamedTuple, TypeAlias

Point: TypeAlias = tuple[float, float]

ORIGIN: Point = (0.0, 0.0)
_ELLIPSE_POINTS = 32
# The preferred ratio of a grid's width to its height.
_ASPECT = 1.6
# Up to this many wide boxes are the tiers of a hall, and are placed one behind the other.
_MAX_TIERS = 4


class Frame(NamedTuple):
    """A clockwise rotation about the origin, followed by a translation."""

    at: Point = ORIGIN
    degrees: float = 0.0

    def apply(self, points: Iterable[Point]) -> list[Point]:
        (left, top), angle = self.at, math.radians(self.degrees)
        sin, cos = math.sin(angle), math.cos(angle)
        return [(left + x * cos - y * sin, top + x * sin + y * cos) for x, y in points]


class Bounds(NamedTuple):
    left: float
    top: float
    right: float
    bottom: float

    def size(self) -> Point:
        return self.right - self.left, self.bottom - self.top

    def corners(self) -> list[Point]:
        """Clockwise from the top left."""
        left, top, right, bottom = self
        return [(left, top), (right, top), (right, bottom), (left, bottom)]


def bounds(points: Sequence[Point]) -> Bounds:
    xs, ys = [x for x, _ in points], [y for _, y in points]
    return Bounds(min(xs), min(ys), max(xs), max(ys))


def rectangle(width: float, height: float) -> list[Point]:
    """A rectangle around the origin."""
    return Bounds(-width / 2, -height / 2, width / 2, height / 2).corners()


def ellipse(width: float, height: float) -> list[Point]:
    """A polygon that stands for an ellipse around the origin."""
    angles = (math.tau * index / _ELLIPSE_POINTS for index in range(_ELLIPSE_POINTS))
    return [(width / 2 * math.cos(it), height / 2 * math.sin(it)) for it in angles]


def grid(sizes: list[Point], gap: float, top: Point) -> list[Point]:
    """Places boxes in lines that are centred below `top`, and returns their top left corners."""
    count = len(sizes)
    ratio = total(x + gap for x, _ in sizes) / total(y + gap for _, y in sizes)
    lines = int(math.sqrt(count * ratio / _ASPECT) + 0.5)
    per_line = 1 if count <= _MAX_TIERS and ratio > 1 else math.ceil(count / max(lines, 1))
    corners, y = [], top[1]
    for start in range(0, count, per_line):
        line = sizes[start : start + per_line]
        x = top[0] - (total(width + gap for width, _ in line) - gap) / 2
        for width, _ in line:
            corners.append((x, y))
            x += width + gap
        y += max(height for _, height in line) + gap
    return corners


def total(values: Iterable[float]) -> float:
    """From Python 3.12 on, `sum` rounds differently from the other SDKs."""
    return reduce(add, values, 0.0)
