"""Tells the client's cluster from others."""

from dataclasses import dataclass
from typing import Self

from seatgrid.v1.cluster_pb2 import GetTopologyResponse


@dataclass(frozen=True, slots=True)
class ClusterName:
    id: str
    shard_count: int
    #: Differs between clusters with the same id. Empty from a node that starts.
    uid: str

    @classmethod
    def of(cls, view: GetTopologyResponse) -> Self:
        return cls(view.cluster_id, view.shard_count, view.cluster_uid)

    def differs_from(self, other: Self) -> bool:
        return not self._is_configured_like(other) or self.may_be_replaced_by(other)

    def may_be_replaced_by(self, other: Self) -> bool:
        """Whether `other` looks like this cluster after it was created again or restored."""
        has_both_uids = bool(self.uid and other.uid)
        return self._is_configured_like(other) and has_both_uids and self.uid != other.uid

    def _is_configured_like(self, other: Self) -> bool:
        return self.id == other.id and self.shard_count == other.shard_count

    def __str__(self) -> str:
        uid = f", uid {self.uid}" if self.uid else ""
        return f"cluster `{self.id}` (shard count {self.shard_count}{uid})"
