"""Reads and changes the cluster through grpcio, without an SDK or a proxy."""

import functools
import subprocess
import sys
import tempfile
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.descriptor import MethodDescriptor

from harness.waiting import until

PROTOS = Path(__file__).resolve().parents[3] / "proto" / "proto"
NO_FORWARD = ("seatgrid-no-forward", "1")
FAULTS_TOKEN = "conformance-faults-token"
HOUR_MS = 3_600_000
#: The start of the year 2100, so that no train has left.
TRAVEL_DAY_MS = 4_102_444_800_000
RETRYABLE = {"NOT_LEADER", "UNAVAILABLE", "UNKNOWN_OUTCOME", "OVERLOADED", "DEADLINE_EXCEEDED"}


@functools.cache
def _pool():
    with tempfile.NamedTemporaryFile() as output:
        protoc = [sys.executable, "-m", "grpc_tools.protoc", f"-I{PROTOS}", "--include_imports"]
        subprocess.run([*protoc, f"-o{output.name}", *PROTOS.rglob("*.proto")], check=True)
        files = descriptor_pb2.FileDescriptorSet.FromString(output.read()).file
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.Add(file)
    return pool


def services():
    names = (path.relative_to(PROTOS).as_posix() for path in PROTOS.rglob("*.proto"))
    return [it for file in names for it in _pool().FindFileByName(file).services_by_name.values()]


def method_spec(rpc: MethodDescriptor) -> Any:
    """The option `(method)` of an RPC."""
    extension = _pool().FindExtensionByName("seatgrid.v1.method")
    # Only the pool's own class of the options knows the extension.
    options = message_factory.GetMessageClass(extension.containing_type)
    return options.FromString(rpc.GetOptions().SerializeToString()).Extensions[extension]


def name(enum, number):
    """The name of an enum value without its prefix."""
    values = _pool().FindEnumTypeByName(f"seatgrid.v1.{enum}").values_by_number
    return values[number].name.removeprefix(values[0].name.removesuffix("UNSPECIFIED"))


def new_id():
    return str(uuid.uuid4())


def id_bytes(text):
    return uuid.UUID(text).bytes


class ProblemError(Exception):
    def __init__(self, error):
        encoded = dict(error.trailing_metadata() or ()).get("seatgrid-problem-bin")
        kind = message_factory.GetMessageClass(_pool().FindMessageTypeByName("seatgrid.v1.Problem"))
        self.problem = kind.FromString(encoded or b"")
        self.code = name("Code", self.problem.code) if encoded else "UNAVAILABLE"
        super().__init__(self.code, error.details())


class Observer:
    def __init__(self, ports, certs=None):
        self._ports, self._certs, self._channels = ports, certs, {}
        #: The nodes that the observer asks.
        self._nodes = list(ports)
        for node in ports:
            self.reconnect(node)

    @contextmanager
    def avoiding(self, node: int) -> Iterator[None]:
        """Skips a node that would let calls time out."""
        self._nodes = [it for it in self._ports if it != node]
        try:
            yield
        finally:
            self._nodes = list(self._ports)

    def reconnect(self, node):
        target = f"127.0.0.1:{self._ports[node]}"
        options = [
            ("grpc.enable_http_proxy", 0),
            ("grpc.use_local_subchannel_pool", 1),
            ("grpc.initial_reconnect_backoff_ms", 100),
            ("grpc.max_reconnect_backoff_ms", 100),
        ]
        if self._certs:
            files = [(self._certs / it).read_bytes() for it in ("ca.crt", "admin.key", "admin.crt")]
            channel = grpc.secure_channel(target, grpc.ssl_channel_credentials(*files), options)
        else:
            channel = grpc.insecure_channel(target, options)
        self._channels[node] = channel

    def call_node(self, node, method, /, *, forward=False, **fields):
        found = _pool().FindMethodByName(f"seatgrid.v1.{method.replace('/', '.')}")
        request = message_factory.GetMessageClass(found.input_type)(**fields)
        metadata = [] if forward else [NO_FORWARD]
        if method.startswith("Faults/"):
            metadata.append(("authorization", f"Bearer {FAULTS_TOKEN}"))
        call = self._channels[node].unary_unary(f"/seatgrid.v1.{method}")
        try:
            response = call(request.SerializeToString(), timeout=10, metadata=metadata)
        except grpc.RpcError as error:
            raise ProblemError(error) from None
        return message_factory.GetMessageClass(found.output_type).FromString(response)

    def call(self, method, /, **fields):
        """Tries the nodes in turn until the leader answers."""
        return self._at_leader(method, fields)[1]

    def _at_leader(self, method, fields):
        def attempt():
            for node in self._nodes:
                try:
                    return node, self.call_node(node, method, **fields)
                except ProblemError as error:
                    if error.code not in RETRYABLE:
                        raise
            return None

        return until(attempt)

    def open_trip(self, trip, rows=12, **fields):
        rows = [{"places": [{"seat": f"{n}{c}"} for c in "ABCD"]} for n in range(1, rows + 1)]
        zones = [{"name": "Standard"}, {"name": "Standing", "general_admission_capacity": 500}]
        self.call(
            "Inventory/OpenTrip", trip_id=trip, layout={"zones": zones, "rows": rows}, **fields
        )
        return trip

    def open_train(self, trip, departure_ms):
        """Has one row, and takes an hour between each two of Ash, Birch and Cedar."""
        times = (departure_ms + n * HOUR_MS for n in range(3))
        stops = [
            {"name": stop, "arrival_ms": time, "departure_ms": time}
            for stop, time in zip(("Ash", "Birch", "Cedar"), times, strict=True)
        ]
        return self.open_trip(trip, rows=1, title="Train", stops=stops)

    def hold(self, trip, *seats, hold_id=None):
        hold_id = hold_id or new_id()
        self.call("Inventory/Hold", trip_id=trip, hold_id=id_bytes(hold_id), seats=seats)
        return hold_id

    def book(self, trip, *seats, hold_id=None):
        hold_id = self.hold(trip, *seats, hold_id=hold_id)
        self.call("Inventory/Confirm", trip_id=trip, hold_id=id_bytes(hold_id))
        return hold_id

    def release(self, trip, hold_id):
        self.call("Inventory/Release", trip_id=trip, hold_id=id_bytes(hold_id))

    def trip(self, trip):
        return self.call("Inventory/GetTrip", trip_id=trip, seats=True)

    def taken(self, trip):
        """The state of each seat that is not free."""
        states = {seat.name: name("SeatState", seat.state) for seat in self.trip(trip).seats}
        return {seat: state for seat, state in states.items() if state != "FREE"}

    def get_hold(self, trip, hold_id):
        return self.call("Inventory/GetHold", trip_id=trip, hold_id=id_bytes(hold_id))

    def state(self, trip, hold_id):
        return name("HoldState", self.get_hold(trip, hold_id).state)

    def hold_ids(self, trip: str) -> list[str]:
        holds = self.call("Management/ListHolds", trip_id=trip).holds
        return [str(uuid.UUID(bytes=it.hold_id)) for it in holds]

    def season_by_node(self, season: str) -> list[list[str]]:
        """The season's trips as each node knows them. Empty if there is no such season."""
        pages = (self.call_node(it, "Seasons/ListSeasons", prefix=season) for it in self._nodes)
        return [[trip for it in page.seasons for trip in it.trip_ids] for page in pages]

    def terms(self) -> list[int]:
        """The term of each shard, from the node that knows the latest."""
        views = [self.call_node(node, "Cluster/GetTopology").shards for node in self._nodes]
        return [max(it.term for it in shard) for shard in zip(*views, strict=True)]

    def shard(self, trip):
        return self.trip(trip).position.shard

    def leader(self, trip):
        return self._at_leader("Inventory/GetTrip", {"trip_id": trip})[0]

    def followers(self, trip: str) -> list[int]:
        leader = self.leader(trip)
        return [node for node in self._nodes if node != leader]

    def connect_followers(self, trip: str) -> None:
        """Makes each follower open the connection on which it forwards calls to the leader."""

        def forwards(node: int) -> bool:
            try:
                self.call_node(node, "Inventory/GetTrip", forward=True, trip_id=trip)
            except ProblemError:
                return False
            return True

        until(lambda: all(map(forwards, self._nodes)))

    def move_leader(self, trip):
        """Returns the new leader."""
        shard, old = self.shard(trip), self.leader(trip)

        def moved():
            self.call("Cluster/TransferLeader", shard=shard)
            return (new := self.leader(trip)) != old and new

        return until(moved)

    def read_feed(self, shard, **cursor):
        """Reads from the replica that has the most changes."""
        request = {"shard": shard, "from": cursor}
        pages = (self.call_node(node, "Feed/ReadFeed", **request) for node in self._nodes)
        return max(pages, key=lambda page: page.end_offset)

    def change_kinds(self, trip, shard, offset):
        page = self.read_feed(shard, offset=offset)
        changes, end = list(page.changes), page.end_offset
        while page.next_offset < end:
            page = self.read_feed(shard, offset=page.next_offset)
            changes += page.changes
        return [name("ChangeKind", it.change.kind) for it in changes if it.trip_id == trip]

    def order_fault(self, **fields):
        for node in self._nodes:
            self.call_node(node, "Faults/OrderFault", for_ms=600_000, **fields)

    def faults_met(self):
        lists = [self.call_node(node, "Faults/ListFaults") for node in self._nodes]
        return sum(fault.met for it in lists for fault in it.faults)

    def end_faults(self):
        for node in self._nodes:
            self.call_node(node, "Faults/EndFault")

    def groups(self, group):
        """The group's state on each shard, from the replica that has the latest."""
        states = {}
        for node in self._nodes:
            for feed in self.call_node(node, "Feed/DescribeFeed").shards:
                for state in feed.groups:
                    known = states.get(feed.shard, state)
                    if state.name == group:
                        states[feed.shard] = max(state, known, key=lambda it: (it.epoch, it.offset))
        return states
