"""Why a trip or some of its rides are off sale."""

from dataclasses import dataclass

from seatgrid import _wire as wire
from seatgrid.v1 import types_pb2


@dataclass(frozen=True, slots=True)
class Suspension:
    """Refuses new holds with `TRIP_FROZEN` and the reason, until its owner is resumed."""

    #: Who has suspended the sale. A trip has one suspension for each owner.
    owner: str
    reason: str
    #: Only the rides that board or alight at these stop indexes are off sale. If empty, all are.
    stops: tuple[int, ...] = ()


def to_suspension(it: Suspension) -> types_pb2.Suspension:
    stops = [wire.to_uint("stops", stop) for stop in it.stops]
    return types_pb2.Suspension(owner=it.owner, reason=it.reason, stops=stops)


def from_suspension(it: types_pb2.Suspension) -> Suspension:
    return Suspension(it.owner, it.reason, tuple(it.stops))
