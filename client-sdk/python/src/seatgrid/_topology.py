"""The client's view of the cluster: its nodes and the leader of each shard."""

import asyncio
import contextlib
import math
import random
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import lru_cache

from xxhash import xxh3_64_intdigest

from seatgrid._enums import Code
from seatgrid._errors import InvalidRequestError, invalid
from seatgrid._failure import AttemptError, failed, lost, to_error
from seatgrid._options import Options
from seatgrid._pipeline import Pipeline
from seatgrid._tasks import backoff
from seatgrid._transport import Address, Connection, Dialer, Method, log
from seatgrid.v1 import cluster_pb2 as pb
from seatgrid.v1.types_pb2 import LeaderHint

_GET_TOPOLOGY = Method("Cluster/GetTopology", pb.GetTopologyResponse)
_MAX_SHARDS = 4096
_REFRESH_INTERVAL = 10.0
# A burst of failures triggers only one refresh.
_MIN_REFRESH_INTERVAL = 0.05


@lru_cache(maxsize=1 << 14)
def shard_of(trip: str, shard_count: int) -> int:
    """Jump consistent hash (Lamping and Veach, 2014), exactly as the nodes compute it."""
    key, shard, following = xxh3_64_intdigest(trip.encode()), 0, 0
    while following < shard_count:
        shard = following
        key = key * 2_862_933_555_777_941_757 + 1 & (1 << 64) - 1
        following = int((shard + 1) * ((1 << 31) / ((key >> 33) + 1)))
    return shard


class Node:
    """The pipeline has its own connection, so that a large read cannot delay holds."""

    def __init__(self, address: Address, dialer: Dialer, options: Options) -> None:
        self.connection = Connection(address, dialer)
        self.pipeline = Pipeline(Connection(address, dialer), options)
        self.fetch: asyncio.Task[None] | None = None
        #: Whether the node is known to read the request fields of cluster version 4.
        self.knows_v4 = False

    def close(self) -> None:
        if self.fetch is not None:
            self.fetch.cancel()
        self.pipeline.close()
        self.connection.close()


def _wake(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


@dataclass(slots=True)
class Shard:
    leader: Node | None = None
    term: int = 0
    #: Calls that are backing off.
    waiters: set[asyncio.Future[None]] = field(default_factory=set)

    def set_leader(self, leader: Node | None) -> None:
        if leader is not self.leader:
            self.leader = leader
            for waiter in self.waiters:
                _wake(waiter)

    async def sleep(self, seconds: float) -> None:
        """Returns early if the leader changes."""
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[None] = loop.create_future()
        timer = loop.call_later(seconds, _wake, waiter)
        self.waiters.add(waiter)
        try:
            await waiter
        finally:
            self.waiters.discard(waiter)
            timer.cancel()


class Topology:
    """Refreshes itself periodically and after failures."""

    def __init__(self, seeds: Sequence[Address], dialer: Dialer, options: Options) -> None:
        self.cluster_id = ""
        #: The greatest history id that a node has reported.
        self._history = 0
        #: Empty until a node has responded.
        self.shards: list[Shard] = []
        #: The nodes in the last response.
        self.members: list[Node] = []
        self.is_closed = False
        self.loop = asyncio.get_running_loop()
        self._dialer, self._options = dialer, options
        # Seeds are never forgotten, because a DNS name may lead to other nodes later.
        self._seeds = seeds
        self._nodes = {seed: Node(seed, dialer, options) for seed in seeds}
        self._timer: asyncio.TimerHandle | None = None
        self._refreshed_at, self._refresh_at = -math.inf, math.inf

    async def discover(self, deadline: float) -> None:
        """Waits until the shards are known."""
        failure, failures = lost("no node responded", sent=False), 0
        while not self.shards:
            if self.is_closed or self.loop.time() >= deadline or not failure.retryable:
                raise to_error(failure)
            fetches = [asyncio.create_task(self._fetch(node)) for node in self._nodes.values()]
            try:
                with contextlib.suppress(TimeoutError):
                    for fetch in asyncio.as_completed(fetches, timeout=deadline - self.loop.time()):
                        if (result := await fetch) is None:
                            return self.refresh_soon()
                        # A rejected credential says more than an unreachable node.
                        failure = result if failure.retryable else failure
            finally:
                for task in fetches:
                    task.cancel()
            failures += 1
            await asyncio.sleep(backoff(failures))
        return None

    async def read_history(self) -> int:
        """Asks all nodes, and returns the greatest history id."""
        fetches = [self._fetch(node) for node in self._nodes.values()]
        failures = [failure for failure in await asyncio.gather(*fetches) if failure is not None]
        if len(failures) == len(fetches):
            raise to_error(failures[0])
        return self._history

    def shard(self, target: str | int) -> Shard:
        """The shard of a trip, or the one with a number."""
        if isinstance(target, str):
            return self.shards[shard_of(target, len(self.shards))]
        if not isinstance(target, int):
            raise invalid("trip", f"{target!r} is not a valid str")
        if not 0 <= target < len(self.shards):
            raise invalid("shard", f"the cluster has the shards 0 to {len(self.shards) - 1}")
        return self.shards[target]

    def route(self, shard: Shard) -> Node:
        """The leader, or else any node, which can name it."""
        return shard.leader or random.choice(self.members)

    def learn(self, hint: LeaderHint) -> None:
        if hint.shard < len(self.shards) and (node := self._node(hint.endpoint)):
            self.shards[hint.shard].set_leader(node)

    def refresh_soon(self) -> None:
        self._refresh_by(self._refreshed_at + _MIN_REFRESH_INTERVAL)

    def close(self) -> None:
        self.is_closed = True
        if self._timer is not None:
            self._timer.cancel()
        for node in self._nodes.values():
            node.close()

    def _node(self, endpoint: str) -> Node | None:
        try:
            address = self._dialer.address(endpoint)
        except InvalidRequestError:
            return None
        if address not in self._nodes:
            self._nodes[address] = Node(address, self._dialer, self._options)
        return self._nodes[address]

    def _refresh_by(self, when: float) -> None:
        if when < self._refresh_at and not self.is_closed:
            if self._timer is not None:
                self._timer.cancel()
            delay = max(0, when - self.loop.time())
            self._timer, self._refresh_at = self.loop.call_later(delay, self._refresh), when

    def _refresh(self) -> None:
        """Asks every node separately, so that a silent one does not delay the others."""
        self._refreshed_at, self._refresh_at = self.loop.time(), math.inf
        for node in self._nodes.values():
            if node.fetch is None or node.fetch.done():
                node.fetch = self.loop.create_task(self._refresh_from(node))
        self._refresh_by(self._refreshed_at + _REFRESH_INTERVAL)

    async def _refresh_from(self, node: Node) -> None:
        if (failure := await self._fetch(node)) is None:
            return
        log.debug("topology refresh failed: %s", failure)
        # The node may come back with another release.
        node.knows_v4 = False
        address = node.connection.address
        if node not in self.members:
            # The node has left the cluster or changed its address.
            for shard in self.shards:
                if shard.leader is node:
                    shard.term = 0
                    shard.set_leader(None)
            if address not in self._seeds:
                self._nodes.pop(address).close()

    async def _fetch(self, node: Node) -> AttemptError | None:
        request, timeout = pb.GetTopologyRequest(), self._options.connect_timeout
        try:
            self._merge(await node.connection.unary(_GET_TOPOLOGY, [request], timeout))
        except AttemptError as failure:
            return failure
        return None

    def _merge(self, view: pb.GetTopologyResponse) -> None:
        """Ignores leaders of older terms."""
        known = self.cluster_id, len(self.shards)
        if self.shards and known != (view.cluster_id, view.shard_count):
            raise failed(Code.INTERNAL, "a node belongs to another cluster")
        if view.history < self._history:
            raise lost("a node predates a restore or unsafe recovery", sent=False)
        if view.history > self._history:
            self._history = view.history
            # Terms of different histories are not comparable.
            for shard in self.shards:
                shard.term = 0
        nodes = {it.node_id: node for it in view.nodes if (node := self._node(it.endpoint))}
        if not nodes or not 0 < view.shard_count <= _MAX_SHARDS:
            raise lost("a node does not know the cluster yet", sent=False)
        if not self.shards:
            self.cluster_id = view.cluster_id
            self.shards = [Shard() for _ in range(view.shard_count)]
        self.members = list(nodes.values())
        for seen in view.shards:
            if seen.shard < len(self.shards) and seen.leader in nodes:
                shard = self.shards[seen.shard]
                if seen.term >= shard.term:
                    shard.term = seen.term
                    shard.set_leader(nodes[seen.leader])
