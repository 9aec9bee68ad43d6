"""Tells the client's cluster from others."""

from dataclasses import dataclass
from typing import Self

from seatgrid.v1.cluster_pb2 import GetTopologyResponse

#: Ends the message about a cluster that has the id of the client's.
NEW_CLIENT_HINT = (
    "a client follows only a restore of its cluster, so create a new client if the change is "
    "intended"
)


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
        return not self._is_configured_like(other) or self.is_namesake_of(other)

    def is_namesake_of(self, other: Self) -> bool:
        """Whether only the uid tells the two clusters apart."""
        has_both_uids = bool(self.uid and other.uid)
        return self._is_configured_like(other) and has_both_uids and self.uid != other.uid

    def _is_configured_like(self, other: Self) -> bool:
        return self.id == other.id and self.shard_count == other.shard_count

    def __str__(self) -> str:
        uid = f", uid {self.uid}" if self.uid else ""
        return f"cluster `{self.id}` (shard count {self.shard_count}{uid})"


@dataclass(slots=True)
class Lineage:
    """What the nodes with the client's uid have reported.

    A restored node reports its history before it has a uid. So the greatest history id of all
    nodes cannot tell whether a cluster is newer than the client's.
    """

    uid: str = ""
    #: Empty unless the cluster was restored.
    origin_uid: str = ""
    history: int = 0
    is_drill: bool = False

    def learn(self, view: GetTopologyResponse) -> None:
        self.uid = view.cluster_uid
        self.origin_uid = view.origin_uid or self.origin_uid
        self.history = max(self.history, view.history)
        self.is_drill = self.is_drill or view.drill

    def is_restored_as(self, view: GetTopologyResponse) -> bool:
        """Whether the view's cluster is a later restore of the client's."""
        # Test sales and real sales must not mix, in either direction.
        if view.drill or self.is_drill:
            return False
        # The cluster is new, or its backup did not say where it was from.
        if not view.origin_uid:
            return False
        is_same_line = view.origin_uid in (self.uid, self.origin_uid)
        # An earlier restore that is started again lacks the later sales, and is not closed.
        return is_same_line and view.history > self.history

    def is_other_drill(self, view: GetTopologyResponse) -> bool:
        """A drill is known as one before it has a uid. Its history id must not be taken over."""
        is_live = bool(self.uid) and not self.is_drill
        return is_live and view.drill and view.cluster_uid != self.uid
