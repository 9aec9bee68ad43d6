"""What the client sends, as seen by a mock node."""

import asyncio
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
from grpclib.const import Cardinality, Handler
from grpclib.server import Server
from opentelemetry import trace

import seatgrid as sg
from seatgrid import commands
from seatgrid._loop_thread import LoopThread
from seatgrid.v1 import cluster_pb2, inventory_pb2, management_pb2

BOOKING = sg.HoldRef("trip", sg.new_id())


class MockNode:
    """Grants every hold and transfer, and records them by buyer."""

    def __init__(self, endpoint):
        self.endpoint, self.traces, self.transfers = endpoint, {}, []

    def __mapping__(self):
        def route(module, service, name, serve, kind=Cardinality.UNARY_UNARY):
            types = (getattr(module, name + it) for it in ("Request", "Response"))
            return {f"/seatgrid.v1.{service}/{name}": Handler(serve, kind, *types)}

        return (
            route(cluster_pb2, "Cluster", "GetTopology", self.topology)
            | route(management_pb2, "Management", "Transfer", self.transfer)
            | route(inventory_pb2, "Inventory", "Pipeline", self.hold, Cardinality.STREAM_STREAM)
        )

    async def topology(self, stream):
        nodes = [{"node_id": 1, "endpoint": self.endpoint}]
        await stream.recv_message()
        view = cluster_pb2.GetTopologyResponse(cluster_uid="u1", shard_count=1, nodes=nodes)
        await stream.send_message(view)

    async def transfer(self, stream):
        request = await stream.recv_message()
        self.traces[request.buyer_id] = stream.metadata.get("traceparent", "")
        self.transfers.append(stream.metadata)
        await stream.send_message(management_pb2.TransferResponse())

    async def hold(self, stream):
        await stream.send_initial_metadata()
        async for request in stream:
            self.traces |= {it.hold.buyer_id: it.traceparent for it in request.commands}
            replies = [{"tag": it.tag, "held": {}} for it in request.commands]
            await stream.send_message(inventory_pb2.PipelineResponse(replies=replies))


@pytest.fixture
def node():
    async def start():
        await (server := Server([mock])).start(sock=listener)
        return server

    thread, listener = LoopThread(), socket.create_server(("127.0.0.1", 0))
    mock = MockNode(f"127.0.0.1:{listener.getsockname()[1]}")
    server = thread.run(start())
    yield mock
    thread.call(server.close)
    thread.run(server.wait_closed())
    thread.stop()


@pytest.fixture
def client(node, patient):
    with sg.Client(node.endpoint, options=patient) as client:
        yield client


def traceparent(number, flags="01"):
    return f"00-{number:032x}-{number:016x}-{flags}"


def test_an_interrupted_unary_command_is_sent_again_as_resent(node, patient):
    async def main():
        async with sg.AsyncClient(node.endpoint, options=patient) as client:
            command = commands.transfer(BOOKING, "bob")
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0):
                    await client.send(command)
            await client.send(command)

    asyncio.run(main())
    assert node.transfers[-1]["seatgrid-resent"] == "1"


def test_concurrent_threads_each_send_their_own_trace(client, node):
    def call(number):
        with sg.trace_context(parent := traceparent(number)):
            if number % 2:
                client.hold("trip", "1A", buyer=parent)
            else:
                client.transfer(BOOKING, parent)
        return parent

    with ThreadPoolExecutor(16) as threads:
        parents = list(threads.map(call, range(1, 65)))
    client.hold("trip", "1A")
    assert node.traces == {it: it for it in [*parents, ""]}


def test_the_current_opentelemetry_span_is_the_parent(client, node):
    span = trace.NonRecordingSpan(trace.SpanContext(7, 7, False, trace.TraceFlags(1)))
    with trace.use_span(span):
        client.hold("trip", "1A", buyer="ada")
    assert node.traces == {"ada": traceparent(7)}


def test_an_unsampled_or_invalid_trace_is_not_sent(client, node):
    headers = [None, "ö\n", traceparent(0), traceparent(1, "00"), traceparent(1, "01-x")]
    for header in headers:
        with sg.trace_context(header):
            client.transfer(BOOKING, "bob")
    assert [it.get("traceparent") for it in node.transfers] == [None] * len(headers)
