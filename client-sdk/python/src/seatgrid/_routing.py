"""Chooses where each attempt goes: to the leader, or to a node that forwards it."""

from seatgrid._connection import Connection
from seatgrid._enums import Code
from seatgrid._failure import AttemptError
from seatgrid._node import Node
from seatgrid._topology import Shard, Topology


class Router:
    """The routes of one call or watch. Its attributes describe the latest one."""

    node: Node
    is_forwarded: bool

    def __init__(self, topology: Topology, shard: Shard) -> None:
        self.shard, self._topology = shard, topology
        #: The shard's leader when the route was chosen.
        self.leader, self._leader_id = shard.leader, shard.leader_id
        self._must_forward = False
        #: The nodes that have failed this call, and how often.
        self._failures: dict[Node, int] = {}

    @property
    def has_new_leader(self) -> bool:
        shard = self.shard
        is_same = shard.leader is self.leader and shard.leader_id == self._leader_id
        return shard.leader is not None and not is_same

    def choose(self, *, any_replica: bool = False, is_stream: bool = False) -> Node:
        """Chooses the next route.

        A stream is slow to notice silence, so it avoids a leader whose last attempt has failed.
        """
        forward = self._must_forward and not self.has_new_leader
        leader = self.leader = self.shard.leader
        self._leader_id, self._must_forward = self.shard.leader_id, False
        if any_replica or leader is None:
            node, forward = self._best_node(), forward or any_replica
        elif leader.foreign_reason or leader.is_breaker_open or (leader.failures and is_stream):
            node, forward = self._forwarder(leader), True
            self._topology.probe(leader, node)
        elif forward or leader.is_shared:
            node, forward = self._forwarder(leader), True
        else:
            node = leader
        self.node, self.is_forwarded = node, forward
        return node

    def repeat(self, node: Node, *, is_forwarded: bool) -> Node:
        """Chooses a route that has just delivered a reply."""
        self.node, self.is_forwarded = node, is_forwarded
        return node

    def note_direct(self, leader: Node, leader_id: int) -> None:
        """Records a direct route that was taken before the router was created."""
        self.node, self.is_forwarded = leader, False
        self.leader, self._leader_id = leader, leader_id

    def note_overdue(self, connection: Connection, *, is_silent: bool) -> None:
        self._avoid_route()
        if is_silent:
            connection.is_suspect = True
            self.node.failures += 1

    def note_failure(self, connection: Connection, failure: AttemptError) -> None:
        """Learns from a retryable failure."""
        self._topology.refresh_soon()
        if failure.problem.other_cluster:
            self._topology.note_other_cluster(self.node, failure)
        elif failure.is_lost:
            self._avoid_route()
            self.node.failures += 1
        elif failure.code is Code.NOT_LEADER:
            self._avoid_route()
            named = self._topology.learn(failure.problem.leader)
            self._must_forward = named in (None, self.node)
            if self.is_forwarded:
                # Behind a load balancer, a new connection can lead to another node.
                connection.retire()
            elif named is self.node:
                self.node.is_shared = True
        elif failure.code is not Code.OVERLOADED:
            self._count_failure()

    def _avoid_route(self) -> None:
        self._must_forward = not self.is_forwarded
        self._count_failure()

    def _count_failure(self) -> None:
        self._failures[self.node] = self._failures.get(self.node, 0) + 1

    def _forwarder(self, leader: Node) -> Node:
        return self._best_node(None if leader.is_shared else leader)

    def _best_node(self, excluded: Node | None = None) -> Node:
        """Takes equally good nodes in rotation, and `excluded` only if there is no other."""

        def rank(node: Node) -> tuple[bool, bool, bool, bool, int]:
            return (
                bool(node.foreign_reason),
                node is excluded,
                not node.has_answered,
                node.failures > 0,
                self._failures.get(node, 0),
            )

        nodes = self._topology.candidates()
        best = min(map(rank, nodes))
        nodes = [node for node in nodes if rank(node) == best]
        return nodes[next(self._topology.rotation) % len(nodes)]
