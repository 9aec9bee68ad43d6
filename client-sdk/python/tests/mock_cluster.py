"""Mock nodes on virtual time, whose replies the test decides."""

import asyncio
import functools
import inspect
from dataclasses import dataclass, field

import virtual_time
from grpclib.const import Cardinality, Handler, Status
from grpclib.server import Server
from virtual_time import idle, now

import seatgrid as sg
from seatgrid._dispatch import UNARY_FORMS
from seatgrid.v1 import (
    bundles_pb2,
    changes_pb2,
    cluster_pb2,
    feed_pb2,
    inventory_pb2,
    management_pb2,
    seasons_pb2,
    types_pb2,
    waitlist_pb2,
)

MODULES = (
    bundles_pb2,
    changes_pb2,
    cluster_pb2,
    feed_pb2,
    inventory_pb2,
    management_pb2,
    seasons_pb2,
    waitlist_pb2,
)


@dataclass
class Seen:
    """An attempt that has reached a node. It stays open until the test answers it."""

    node: int
    method: str
    request: object
    metadata: dict
    is_resent: bool
    #: Identifies the connection that carried it.
    connection: object
    at: float = field(default_factory=now)
    reply: asyncio.Future = field(default_factory=asyncio.Future)

    @property
    def is_forwarded(self):
        return "seatgrid-no-forward" not in self.metadata

    def grant(self, **fields):
        self.reply.set_result(fields)

    def refuse(self, code, **fields):
        self.reply.set_result(types_pb2.Problem(code=f"CODE_{code}", **fields))


class Node:
    def __init__(self, cluster, number):
        self.cluster, self.number = cluster, number
        #: Whether attempts to connect to it get no answer.
        self.drops_connects = False
        #: Whether it acts like a release without cluster uids and enquiries.
        self.is_too_old = False
        self._server, self._transports = Server([self]), []

    def listen(self, port):
        asyncio.get_running_loop().listeners[port] = self._accept

    async def _accept(self, sock):
        if self.drops_connects:
            await asyncio.Future()
        loop = asyncio.get_running_loop()
        transport, _ = await loop.connect_accepted_socket(self._server._protocol_factory, sock)
        self._transports.append(transport)

    def disconnect(self):
        while self._transports:
            self._transports.pop().abort()

    def __mapping__(self):
        special = {"GetTopology": self._topology, "Pipeline": self._pipeline, "Watch": self._watch}
        special["Enquire"] = self._enquire
        mapping = {}
        for module in MODULES:
            for service in module.DESCRIPTOR.services_by_name.values():
                for rpc in service.methods:
                    types = rpc.input_type._concrete_class, rpc.output_type._concrete_class
                    unary = functools.partial(self._unary, rpc.name, types[1])
                    kind = Cardinality((rpc.client_streaming, rpc.server_streaming))
                    handler = Handler(special.get(rpc.name, unary), kind, *types)
                    mapping[f"/{service.full_name}/{rpc.name}"] = handler
        return mapping

    async def _topology(self, stream):
        await stream.recv_message()
        view = self.cluster.view()
        if self.is_too_old:
            view.ClearField("cluster_uid")
        await stream.send_message(view)

    async def _enquire(self, stream):
        """Clients of these tests enquire only to check the node's release."""
        await stream.recv_message()
        await stream.send_initial_metadata()
        if self.is_too_old:
            await stream.send_trailing_metadata(status=Status.UNIMPLEMENTED)
        else:
            await stream.send_message(inventory_pb2.EnquireResponse())

    async def _is_rejected(self, stream):
        """Like a real node, it does not wait for the request."""
        cluster = self.cluster
        uid, _, name = stream.metadata["seatgrid-cluster-bin"].decode().partition("/")
        is_own = name == cluster.name and uid in ("", cluster.uid)
        if is_own:
            return False
        message = f"this node belongs to cluster `{cluster.name}`"
        cluster.rejections += 1
        problem = types_pb2.Problem(code="CODE_UNAVAILABLE", other_cluster=True, message=message)
        await _fail(stream, problem)
        return True

    async def _decide(self, stream, method, request, is_resent):
        connection = stream.peer._transport
        seen = Seen(self.number, method, request, stream.metadata, is_resent, connection)
        self.cluster.seen.append(seen)
        self.cluster.answer(seen)
        return await asyncio.shield(seen.reply)

    async def _unary(self, method, response, stream):
        if await self._is_rejected(stream):
            return
        request = await stream.recv_message()
        reply = await self._decide(stream, method, request, "seatgrid-resent" in stream.metadata)
        if isinstance(reply, dict):
            await stream.send_message(response(**reply))
        else:
            await _fail(stream, reply)

    async def _pipeline(self, stream):
        async def answer(command):
            kind = command.WhichOneof("command")
            method, name = UNARY_FORMS[kind]
            rpc = method.name.partition("/")[2]
            reply = await self._decide(stream, rpc, getattr(command, kind), command.resent)
            fields = {name if isinstance(reply, dict) else "problem": reply, "tag": command.tag}
            await stream.send_message(inventory_pb2.PipelineResponse(replies=[fields]))

        if await self._is_rejected(stream):
            return
        await stream.send_initial_metadata()
        async with asyncio.TaskGroup() as tasks:
            async for request in stream:
                for command in request.commands:
                    tasks.create_task(answer(command))

    async def _watch(self, stream):
        if await self._is_rejected(stream):
            return
        request = await stream.recv_message()
        await stream.send_initial_metadata(metadata={"seatgrid-history": str(self.cluster.history)})
        self.cluster.watches.append((self.number, request.from_version))
        for version in range(request.from_version + 1, self.cluster.version + 1):
            await stream.send_message(changes_pb2.WatchResponse(change={"version": version}))
        while True:
            await stream.send_message(changes_pb2.WatchResponse(progress=True))
            await asyncio.sleep(request.progress_ms / 1000)


async def _fail(stream, problem):
    metadata = {"seatgrid-problem-bin": problem.SerializeToString()}
    await stream.send_initial_metadata()
    await stream.send_trailing_metadata(status=Status.UNAVAILABLE, metadata=metadata)


class Cluster:
    """Two nodes, of which the first leads."""

    def __init__(self, name, uid, ports):
        self.name, self.uid, self.ports = name, uid, ports
        self.leader = self.term = self.shard_count = 1
        self.history = self.version = self.rejections = 0
        self.is_drill = False
        self.origin_uid = ""
        self.nodes = [Node(self, number) for number in (1, 2)]
        self.seen, self.watches = [], []
        #: Called with each attempt.
        self.answer = lambda _: None
        for node, port in zip(self.nodes, ports, strict=True):
            node.listen(port)

    def view(self):
        nodes = [{"node_id": n, "endpoint": endpoint(it)} for n, it in enumerate(self.ports, 1)]
        shards = [
            {"shard": shard, "leader": self.leader, "term": self.term}
            for shard in range(self.shard_count)
        ]
        return cluster_pb2.GetTopologyResponse(
            cluster_id=self.name,
            cluster_uid=self.uid,
            origin_uid=self.origin_uid,
            shard_count=self.shard_count,
            history=self.history,
            drill=self.is_drill,
            nodes=nodes,
            shards=shards,
        )

    def elect(self, leader):
        self.leader = leader
        self.term += 1

    def disconnect(self):
        for node in self.nodes:
            node.disconnect()

    async def attempts(self, count):
        """Waits until that many attempts have arrived, and returns them."""
        await idle()
        while len(self.seen) < count:
            await asyncio.sleep(0.001)
        assert len(self.seen) == count
        return list(self.seen)


def endpoint(port):
    return f"127.0.0.1:{port}"


class World:
    """Creates the clusters and clients of one test, and closes them."""

    def __init__(self):
        self._clusters, self._clients = [], []

    def cluster(self, name="staging", uid="u1", ports=(1, 2)):
        self._clusters.append(Cluster(name, uid, ports))
        return self._clusters[-1]

    def client(self, *ports, **options):
        endpoints = [endpoint(port) for port in ports or (2,)]
        self._clients.append(sg.AsyncClient(endpoints, options=sg.Options(**options)))
        return self._clients[-1]

    async def connect(self, *ports, **options):
        await (client := self.client(*ports, **options)).connect()
        await idle()
        return client

    async def close(self):
        for client in self._clients:
            await client.close()
        for cluster in self._clusters:
            cluster.disconnect()
        await asyncio.sleep(1)


def story(test):
    """Runs an asynchronous test on virtual time. Its first parameter is a `World`."""

    async def main(**arguments):
        world = World()
        try:
            await test(world, **arguments)
        finally:
            await world.close()

    @functools.wraps(test)
    def run(**arguments):
        virtual_time.run(main(**arguments))

    run.__signature__ = inspect.Signature(list(inspect.signature(test).parameters.values())[1:])
    return run


async def failure(call, kind):
    """The exception of a call, which must have exactly that type."""
    (outcome,) = await asyncio.gather(call, return_exceptions=True)
    assert type(outcome) is kind, repr(outcome)
    return outcome
