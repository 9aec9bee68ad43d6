"""How far a trip has come."""

from dataclasses import dataclass, replace
from datetime import datetime
from typing import Self

from seatgrid import _wire as wire
from seatgrid.v1 import types_pb2


@dataclass(frozen=True, slots=True, kw_only=True)
class TripProgress:
    """How far a trip has come. `TripUpdate.departed_stops` corrects it."""

    #: How many stops the trip has left. The last stop counts as left on arrival.
    departed_stops: int
    #: When each stop counts as left. The last stops are missing if no time tells. Only a change of
    #: the trip alters these times.
    left_at: tuple[datetime, ...]
    #: Whether a caller has corrected the progress.
    corrected: bool

    @property
    def last_stop_left(self) -> int | None:
        """The stop's index, or `None` before the departure."""
        return self.departed_stops - 1 if self.departed_stops else None

    def has_left(self, stop: int) -> bool:
        """A ride has begun once its origin is left, and is over once its destination is."""
        return stop < self.departed_stops

    def at(self, time: datetime) -> Self:
        """The progress at another time, if the trip does not change."""
        return replace(self, departed_stops=sum(left <= time for left in self.left_at))


def from_progress(it: types_pb2.TripProgress) -> TripProgress:
    left_at = tuple(map(wire.from_unix_ms, it.left_at_ms))
    return TripProgress(departed_stops=it.departed_stops, left_at=left_at, corrected=it.corrected)
