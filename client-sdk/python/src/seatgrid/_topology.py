"""The client's view of the cluster: its nodes and the leader of each shard."""

import asyncio
import contextlib
import itertools
import math
from collections import Counter
from collections.abc import Sequence
from contextvars import Context
from dataclasses import dataclass, field
from functools import lru_cache
from typing import NamedTuple

from xxhash import xxh3_64_intdigest

from seatgrid._cluster_name import NEW_CLIENT_HINT, ClusterName, Lineage
from seatgrid._connection import Connection
from seatgrid._enums import Code
from seatgrid._errors import InvalidRequestError, SeatgridError, invalid
from seatgrid._failure import AttemptError, failed, lost, to_error
from seatgrid._node import Node
from seatgrid._options import Options
from seatgrid._release import is_too_old, too_old
from seatgrid._tasks import backoff, wake
from seatgrid._transport import Address, Dialer, Method, log
from seatgrid.v1 import cluster_pb2 as pb
from seatgrid.v1.types_pb2 import LeaderHint

_GET_TOPOLOGY = Method("Cluster/GetTopology", pb.GetTopologyResponse)
_MAX_SHARDS = 4096
_REFRESH_INTERVAL = 10.0
# The interval of polls. A burst of failures also triggers only one refresh in this time.
_MIN_REFRESH_INTERVAL = 0.05
_PROBE_INTERVAL = 0.25


@lru_cache(maxsize=1 << 14)
def shard_of(trip: str, shard_count: int) -> int:
    """Jump consistent hash (Lamping and Veach, 2014), exactly as the nodes compute it."""
    key, shard, following = xxh3_64_intdigest(trip.encode()), 0, 0
    while following < shard_count:
        shard = following
        key = key * 2_862_933_555_777_941_757 + 1 & (1 << 64) - 1
        following = int((shard + 1) * ((1 << 31) / ((key >> 33) + 1)))
    return shard


@dataclass(slots=True)
class Shard:
    leader: Node | None = None
    #: The leader's node id. Behind a load balancer, it changes while the address stays the same.
    leader_id: int = 0
    term: int = 0
    #: The calls and watches that a new leader wakes.
    waiters: set[asyncio.Future[None]] = field(default_factory=set)

    def set_leader(self, leader: Node | None, leader_id: int) -> None:
        if leader is not self.leader or leader_id != self.leader_id:
            self.leader, self.leader_id = leader, leader_id
            self.wake_all()

    def wake_all(self) -> None:
        for waiter in self.waiters:
            wake(waiter)

    async def wait(self, waiter: asyncio.Future[None], until: float) -> None:
        """Waits for a future, but at most until a time or a change of the leader."""
        timer = waiter.get_loop().call_at(until, wake, waiter, context=Context())
        self.waiters.add(waiter)
        try:
            await waiter
        finally:
            self.waiters.discard(waiter)
            timer.cancel()


class _Answer(NamedTuple):
    """The result of one topology request. A view that the client rejects also has a failure."""

    node: Node
    view: pb.GetTopologyResponse | None
    failure: AttemptError | None


class Topology:
    """Refreshes itself periodically and after failures."""

    def __init__(self, seeds: Sequence[Address], dialer: Dialer, options: Options) -> None:
        self._name = ClusterName("", 0, "")
        #: How often the cluster was replaced by one with another uid.
        self.replacements = 0
        #: How often it was replaced or its history id grew.
        self.restores = 0
        #: Why the shards are not known yet.
        self.discovery_failure = lost("no node responded", sent=False)
        #: The greatest history id that a node has reported.
        self._history = 0
        #: Empty until a node has responded.
        self.shards: list[Shard] = []
        #: The nodes in the last response.
        self.members: list[Node] = []
        self.is_closed = False
        self.loop = asyncio.get_running_loop()
        self.options = options
        #: Spreads calls over nodes that are equally good.
        self.rotation = itertools.count()
        self._dialer = dialer
        # Seeds are never forgotten, because a DNS name may lead to other nodes later.
        self._seeds = seeds
        self._lineage = Lineage()
        self._nodes = {seed: Node(seed, dialer, options) for seed in seeds}
        self._timer: asyncio.TimerHandle | None = None
        self._refreshed_at, self._refresh_at = -math.inf, math.inf
        #: The calls and watches that need frequent refreshes.
        self._pollers = 0
        #: The refresh that decides whether the cluster was replaced.
        self._survey: asyncio.Task[list[_Answer]] | None = None

    async def discover(self, deadline: float) -> None:
        """Waits until the shards are known."""
        failure = self.discovery_failure = lost("no node responded", sent=False)
        failures = 0
        while not self.shards:
            if self.is_closed or self.loop.time() >= deadline or not failure.retryable:
                raise to_error(failure)
            fetches = self._fetch_from_all()
            try:
                with contextlib.suppress(TimeoutError):
                    for fetch in asyncio.as_completed(fetches, timeout=deadline - self.loop.time()):
                        if (result := (await fetch).failure) is None:
                            return self.refresh_soon()
                        # A rejected credential says more than an unreachable node.
                        failure = result if failure.retryable else failure
                        self.discovery_failure = failure
            finally:
                for task in fetches:
                    task.cancel()
            failures += 1
            await asyncio.sleep(backoff(failures))
        return None

    async def read_history(self) -> int:
        """Asks all nodes, and returns the greatest history id."""
        # The first round replaces the connections that are dead.
        for _ in range(2):
            answers = await self._ask_all()
            failures = [it.failure for it in answers if it.failure is not None]
            if len(failures) < len(answers):
                return self._history
        raise to_error(failures[0])

    def shard(self, target: str | int) -> Shard:
        """The shard of a trip, or the one with a number."""
        if isinstance(target, str):
            return self.shards[shard_of(target, len(self.shards))]
        if not isinstance(target, int):
            raise invalid("trip", f"{target!r} is not a valid str")
        if not 0 <= target < len(self.shards):
            raise invalid("shard", f"the cluster has the shards 0 to {len(self.shards) - 1}")
        return self.shards[target]

    def candidates(self) -> list[Node]:
        """The nodes that may get a call. A seed that has not answered could be another cluster."""
        return [node for node in self._nodes.values() if node.has_answered or node in self.members]

    def note_other_cluster(self, node: Node, refusal: AttemptError) -> None:
        """The refresh finds out whether that cluster has replaced the client's."""
        self._exclude(node, str(refusal))
        self.refresh_soon()

    def to_error(self, failure: AttemptError) -> SeatgridError:
        """The exception for a call that failed. An outage names the addresses that were avoided."""
        reasons = [it.foreign_reason for it in self._nodes.values() if it.foreign_reason]
        if not reasons or not failure.retryable or failure.code is Code.OVERLOADED:
            return to_error(failure)
        if not any(str(failure) in reason for reason in reasons):
            reasons.insert(0, str(failure))
        return to_error(failed(Code.UNAVAILABLE, "; ".join(reasons)))

    def learn(self, hint: LeaderHint) -> Node | None:
        """Returns the node that the hint names."""
        if hint.shard < len(self.shards) and (node := self._node(hint.endpoint)):
            self.shards[hint.shard].set_leader(node, hint.node_id)
            return node
        return None

    def probe(self, leader: Node, forwarder: Node) -> None:
        """Checks whether an unreachable leader is back, or has been replaced."""
        if (now := self.loop.time()) >= leader.probed_at + _PROBE_INTERVAL:
            leader.probed_at = now
            self._ask(leader)
            self._ask(forwarder)

    def start_polling(self) -> None:
        self._pollers += 1
        self.refresh_soon()

    def stop_polling(self) -> None:
        self._pollers -= 1

    def refresh_soon(self) -> None:
        self._refresh_by(self._refreshed_at + _MIN_REFRESH_INTERVAL)

    def close(self) -> None:
        self.is_closed = True
        if self._timer is not None:
            self._timer.cancel()
        if self._survey is not None:
            self._survey.cancel()
        for node in self._nodes.values():
            node.close()
        for shard in self.shards:
            shard.wake_all()

    def _exclude(self, node: Node, evidence: str) -> None:
        """Sends no calls to an address until it answers for the client's cluster again."""
        node.exclude(f"{node.address} is not a node of {self._name}: {evidence}")

    def _node(self, endpoint: str) -> Node | None:
        try:
            address = self._dialer.address(endpoint)
        except InvalidRequestError:
            return None
        if address not in self._nodes:
            self._nodes[address] = Node(address, self._dialer, self.options)
        return self._nodes[address]

    def _refresh_by(self, when: float) -> None:
        if when < self._refresh_at and not self.is_closed:
            if self._timer is not None:
                self._timer.cancel()
            delay = max(0, when - self.loop.time())
            self._timer = self.loop.call_later(delay, self._refresh, context=Context())
            self._refresh_at = when

    def _refresh(self) -> None:
        """Asks every node separately, so that a silent one does not delay the others."""
        self._refreshed_at, self._refresh_at = self.loop.time(), math.inf
        for node in self._nodes.values():
            self._ask(node)
        interval = _MIN_REFRESH_INTERVAL if self._pollers else _REFRESH_INTERVAL
        self._refresh_by(self._refreshed_at + interval)

    def _ask(self, node: Node) -> None:
        connection = node.connections.current()
        if not connection.is_polled and not self.is_closed:
            connection.is_polled = True
            node.start(self._refresh_from(node, connection))

    async def _refresh_from(self, node: Node, connection: Connection) -> None:
        answer = await self._fetch(node, connection)
        connection.is_polled = False
        if answer.failure is None:
            return
        log.debug("topology refresh failed: %s", answer.failure)
        if self._replacement(answer) and (self._survey is None or self._survey.done()):
            self._survey = self.loop.create_task(self._ask_all(), context=Context())
        if node not in self.members:
            # The node has left the cluster or changed its address.
            for shard in self.shards:
                if shard.leader is node:
                    shard.term = 0
                    shard.set_leader(None, 0)
            if node.address not in self._seeds and self._nodes.get(node.address) is node:
                self._nodes.pop(node.address).close()

    async def _ask_all(self) -> list[_Answer]:
        """Waits for all nodes, and follows a restore of the client's cluster."""
        known = self._name
        answers = await asyncio.gather(*self._fetch_from_all())
        is_still_there = any(it.view and it.view.cluster_uid == known.uid for it in answers)
        replacement = next(filter(None, map(self._replacement, answers)), None)
        if is_still_there or replacement is None or self._name != known:
            return answers
        log.warning("%s has replaced %s", replacement, known)
        self._replace_cluster(replacement)
        return [self._receive(it.node, it.view) if it.view else it for it in answers]

    def _replacement(self, answer: _Answer) -> ClusterName | None:
        """Only a configured endpoint can tell the client which cluster is meant."""
        if answer.view is None or answer.node.address not in self._seeds:
            return None
        if not self._lineage.is_restored_as(answer.view):
            return None
        name = ClusterName.of(answer.view)
        return name if self._name.is_namesake_of(name) else None

    def _replace_cluster(self, name: ClusterName) -> None:
        self._set_name(name)
        self.replacements += 1
        self.restores += 1
        self._history = 0
        for node in self._nodes.values():
            node.has_answered = False
        for shard in self.shards:
            shard.term = 0
            shard.set_leader(None, 0)

    def _set_name(self, name: ClusterName) -> None:
        self._name = name
        self._dialer.name_cluster(name)
        # A stream names its cluster only when it opens.
        for node in self._nodes.values():
            node.retire_pipeline()

    def _fetch_from_all(self) -> list[asyncio.Task[_Answer]]:
        fetches = (self._fetch(node, node.connections.current()) for node in self._nodes.values())
        return [self.loop.create_task(fetch, context=Context()) for fetch in fetches]

    async def _fetch(self, node: Node, connection: Connection) -> _Answer:
        request, timeout = pb.GetTopologyRequest(), self.options.connect_timeout
        try:
            view = await connection.unary(_GET_TOPOLOGY, [request], timeout)
            if await is_too_old(connection, view, timeout):
                refusal = too_old(connection)
                node.exclude(str(refusal))
                raise refusal
        except AttemptError as failure:
            if failure.is_lost:
                connection.retire()
                node.failures += 1
            return _Answer(node, None, failure)
        return self._receive(node, view)

    def _receive(self, node: Node, view: pb.GetTopologyResponse) -> _Answer:
        try:
            if self.shards:
                self._check_cluster(node, view)
            self._merge(view)
        except AttemptError as failure:
            node.has_answered = False
            return _Answer(node, view, failure)
        if view.cluster_uid and view.cluster_uid == self._name.uid:
            self._lineage.learn(view)
        node.foreign_reason = ""
        node.note_answer()
        return _Answer(node, view, None)

    def _check_cluster(self, node: Node, view: pb.GetTopologyResponse) -> None:
        """Raises for another cluster, and learns the uid of the client's own."""
        name = ClusterName.of(view)
        if self._name.differs_from(name) or self._lineage.is_other_drill(view):
            hint = f"; {NEW_CLIENT_HINT}" if name.id == self._name.id else ""
            self._exclude(node, f"it belongs to {name}{hint}")
            node.check_cluster()
        # An advertised address can lead to another cluster with the same id.
        if name.uid and not self._name.uid and node.address in self._seeds:
            self._set_name(name)

    def _merge(self, view: pb.GetTopologyResponse) -> None:
        if view.history < self._history:
            raise lost("a node predates a restore or unsafe recovery", sent=False)
        if view.history > self._history:
            self._history = view.history
            self.restores += 1
            # Terms of different histories are not comparable.
            for shard in self.shards:
                shard.term = 0
        nodes = {it.node_id: node for it in view.nodes if (node := self._node(it.endpoint))}
        if not nodes or not 0 < view.shard_count <= _MAX_SHARDS:
            raise lost("a node does not know the cluster yet", sent=False)
        if not self.shards:
            self._set_name(ClusterName.of(view))
            self.shards = [Shard() for _ in range(view.shard_count)]
        self._adopt(nodes, view)

    def _adopt(self, nodes: dict[int, Node], view: pb.GetTopologyResponse) -> None:
        """Takes over the members and leaders of a view, except leaders of older terms."""
        advertised = Counter(nodes.values())
        self.members = list(advertised)
        for member, count in advertised.items():
            # This also gives the direct route another chance after a reply named its own address.
            member.is_shared = count > 1
        for seen in view.shards:
            if seen.shard < len(self.shards) and seen.leader in nodes:
                shard = self.shards[seen.shard]
                if seen.term >= shard.term:
                    shard.term = seen.term
                    shard.set_leader(nodes[seen.leader], seen.leader)
