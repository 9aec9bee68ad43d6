"""Computes the positions of the places in straight rows, in curved rows and around tables."""

import math
from dataclasses import dataclass, replace
from typing import NamedTuple

from seatgrid._layout.frame import ORIGIN, Frame, Point, ellipse, rectangle

TABLES = ("round", "rectangle")
# The least distance from the centre of a table to its seats, in seat spacings.
_MIN_TABLE_RADIUS = 1.2
# The distance from the centre of a seat to the edge of its table, in seat sizes.
_TABLE_CLEARANCE = 0.65


class Spacing(NamedTuple):
    """The inherited settings that place rows."""

    #: The radius of the first row, or 0 for straight rows.
    curve: float = 0.0
    seat: float = 25.0
    row: float = 30.0


@dataclass(frozen=True, slots=True)
class Block:
    """The settings of a row object, which stands for one or more rows."""

    spacing: Spacing
    at: Point | None
    rotate: float | None
    #: Whether `spacing.curve` is set on the row object itself.
    has_own_curve: bool
    table: str | None

    def continued(self) -> "Block":
        """The settings of the second and later rows."""
        return replace(self, at=None, rotate=None, has_own_curve=False)


class Line:
    """One row of seats and gaps, placed in the frame of its deck."""

    def __init__(self, block: Block, places: int, previous: "Line | None") -> None:
        """`previous` is the last row of the same deck."""
        curve, seat, row = block.spacing
        self._places, self._spacing, self._table = places, seat, block.table
        #: The distance from the centre of a table to its seats.
        self.reach = _MIN_TABLE_RADIUS * seat if block.table else 0.0
        if block.table == "round":
            self.reach = max(places * seat / math.tau, self.reach)
        #: 0 unless the row is curved.
        self.radius = 0.0 if block.table else curve
        #: Has its origin at the centre of the row or table.
        self.frame = Frame(block.at or ORIGIN, block.rotate or 0.0)
        if previous and block.at is None:
            [at] = previous.frame.apply([(0.0, previous.reach + row + self.reach)])
            self.frame = Frame(at, previous.frame.degrees if block.rotate is None else block.rotate)
            if self.radius and previous.radius and not block.has_own_curve:
                self.radius = previous.radius + row

    def overlaps_itself(self) -> bool:
        """Whether a curved row is longer than its circle by more than half a place."""
        return self.radius > 0 and (self._places - 0.5) * self._spacing > math.tau * self.radius

    def positions(self) -> list[Point]:
        """The centre of each place."""
        return self.frame.apply(map(self._position, range(self._places)))

    def table_top(self, seat_size: float) -> list[Point]:
        """The outline of the row's table."""
        depth = 2 * max(self.reach - _TABLE_CLEARANCE * seat_size, self.reach / 4)
        if self._table == "round":
            return self.frame.apply(ellipse(depth, depth))
        return self.frame.apply(rectangle(math.ceil(self._places / 2) * self._spacing, depth))

    def _position(self, index: int) -> Point:
        if self._table == "round":
            angle = math.tau * index / self._places
            return self.reach * math.sin(angle), -self.reach * math.cos(angle)
        if self._table == "rectangle":
            if index < (side := math.ceil(self._places / 2)):
                return self._along(index, side), -self.reach
            return -self._along(index - side, side), self.reach
        if not self.radius:
            return self._along(index, self._places), 0.0
        angle = self._along(index, self._places) / self.radius
        return self.radius * math.sin(angle), self.radius * math.cos(angle) - self.radius

    def _along(self, index: int, count: int) -> float:
        return (index - (count - 1) / 2) * self._spacing
