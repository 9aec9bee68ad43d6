"""gRPC channels, their metadata and their errors.

They use grpclib rather than grpcio, whose asyncio API does not support several event loops in one
process, which `Client` needs, and does not tell whether a failed request was sent.
"""

import logging
import ssl
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Generic, NamedTuple, TypeAlias, TypeVar
from urllib.parse import urlsplit

from google.protobuf.message import Message
from grpclib.client import Channel, Stream
from grpclib.config import Configuration
from grpclib.const import Cardinality, Status
from grpclib.exceptions import GRPCError
from grpclib.metadata import decode_metadata

from seatgrid._channel import RacingChannel
from seatgrid._cluster_name import ClusterName
from seatgrid._enums import Code
from seatgrid._errors import InvalidRequestError, invalid
from seatgrid._failure import AttemptError, failed, lost
from seatgrid._options import Credentials
from seatgrid.v1 import types_pb2
from seatgrid.v1.types_pb2 import MethodSpec, Problem

R = TypeVar("R", bound=Message)
Metadata: TypeAlias = Mapping[str, str | bytes]

log = logging.getLogger("seatgrid")

HISTORY_KEY = "seatgrid-history"
_WHILE_CLOSED_KEY = "seatgrid-while-closed"
_PROBLEM_KEY = "seatgrid-problem-bin"

_CONFIGURATION = Configuration(
    _keepalive_time=5.0,
    _keepalive_timeout=2.0,
    _keepalive_permit_without_calls=True,
    _http2_max_pings_without_data=0,
    _http2_min_sent_ping_interval_without_data=1.0,
    # Watches that are not read must not use up the window that they share with other calls.
    http2_connection_window_size=(1 << 31) - 1,
    http2_stream_window_size=1 << 20,
)

# For a status without a `Problem`, such as a proxy's. Any other one counts as a lost reply.
_CODES = {
    Status.INTERNAL: Code.INTERNAL,
    Status.INVALID_ARGUMENT: Code.INVALID_ARGUMENT,
    Status.OUT_OF_RANGE: Code.TOO_LARGE,
    Status.PERMISSION_DENIED: Code.PERMISSION_DENIED,
    Status.RESOURCE_EXHAUSTED: Code.OVERLOADED,
    Status.UNAUTHENTICATED: Code.UNAUTHENTICATED,
    Status.UNIMPLEMENTED: Code.INTERNAL,
}


@dataclass(frozen=True, slots=True)
class Method(Generic[R]):
    #: The service and method, such as "Inventory/GetTrip".
    name: str
    response: type[R]
    #: For a slow command: its attempt timeout is at least this share of the deadline. `None` for a
    #: command that is overdue after the hedge delay, like those of a pipeline.
    slow_share: float | None = 0.5
    #: Whether the client's requests have a precondition, although the RPC does not demand one.
    has_precondition: bool = False
    #: In seconds. It replaces a shorter deadline of the client, but not that of `call_deadline`.
    min_deadline: float = 0.0
    #: Whether a late copy would execute again, because the call has neither an id nor a condition.
    is_once: bool = field(init=False)
    cardinality: Cardinality = field(init=False)

    def __post_init__(self) -> None:
        pool = self.response.DESCRIPTOR.file.pool
        declared = pool.FindMethodByName("seatgrid.v1." + self.name.replace("/", "."))
        # The generated stubs do not say what type an extension has.
        options: Any = declared.GetOptions()
        spec: MethodSpec = options.Extensions[types_pb2.method]
        is_once = spec.retry == MethodSpec.ONCE and not self.has_precondition
        object.__setattr__(self, "is_once", is_once)
        streams = declared.client_streaming, declared.server_streaming
        cardinality = next(it for it in Cardinality if it.value == streams)
        object.__setattr__(self, "cardinality", cardinality)


class Address(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class Dialer:
    """Everything that is needed to connect to a node."""

    def __init__(
        self,
        credentials: Credentials | None,
        history: int | None = None,
        *,
        while_closed: bool = False,
    ) -> None:
        self._credentials = credentials
        self._modified = self._modification_times()
        self._context = _tls_context(credentials) if credentials else None
        self._slow_addresses: defaultdict[Address, set[str]] = defaultdict(set)
        self._metadata: dict[str, str | bytes] = {
            "seatgrid-exact-codes": "1",
            "seatgrid-finality": "1",
        }
        if history is not None:
            self._metadata[HISTORY_KEY] = str(history)
        if while_closed:
            self._metadata[_WHILE_CLOSED_KEY] = "1"
        if credentials and credentials.token is not None:
            token = credentials.token.strip()
            if not (token and token.isascii() and token.isprintable()):
                raise invalid("token", "is empty or cannot be sent in a header")
            self._metadata["authorization"] = f"Bearer {token}"

    def name_cluster(self, name: ClusterName) -> None:
        """Makes the nodes of other clusters refuse the calls and streams that start from now on."""
        self._metadata["seatgrid-cluster-bin"] = f"{name.uid}/{name.id}".encode()

    def metadata(
        self, *, forward: bool = False, resent: bool = False, traceparent: str = ""
    ) -> Metadata:
        metadata = self._metadata.copy()
        if not forward:
            # The client learns leaders from NOT_LEADER replies, which forwarding would hide.
            metadata["seatgrid-no-forward"] = "1"
        if resent:
            metadata["seatgrid-resent"] = "1"
        if traceparent:
            metadata["traceparent"] = traceparent
        return metadata

    def address(self, endpoint: str) -> Address:
        """Nodes advertise `http://` with or without TLS, so the scheme does not select it."""
        endpoint = endpoint.strip()
        try:
            url = urlsplit(endpoint if "://" in endpoint else f"http://{endpoint}")
            host, port = url.hostname, url.port
        except ValueError as error:
            raise invalid("endpoints", f"{endpoint!r}: {error}") from None
        if not host or url.scheme not in ("http", "https"):
            raise invalid("endpoints", f"{endpoint!r} is not a host and port or an HTTP URL")
        if url.scheme == "https" and self._context is None:
            raise invalid("endpoints", f"{endpoint} needs TLS, but no credentials are set")
        return Address(host, port or (443 if self._context else 80))

    def channel(self, address: Address) -> Channel:
        modified = self._modification_times()
        if self._credentials and modified != self._modified:
            self._modified = modified
            try:
                self._context = _tls_context(self._credentials)
            except InvalidRequestError as error:
                log.warning("keeping the previous certificates: %s", error)
        slow = self._slow_addresses[address]
        return RacingChannel(address.host, address.port, self._context, _CONFIGURATION, slow)

    def _modification_times(self) -> list[int]:
        if self._credentials is None:
            return []
        files = self._credentials.ca_file, self._credentials.cert_file, self._credentials.key_file
        try:
            return [Path(file).stat().st_mtime_ns for file in files if file]
        except OSError:
            return []


def _tls_context(credentials: Credentials) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.set_alpn_protocols(["h2"])
    try:
        context.load_verify_locations(credentials.ca_file)
    except OSError as error:
        raise invalid("ca_file", f"cannot load {credentials.ca_file}: {error}") from None
    if credentials.cert_file:
        try:
            # An empty password keeps OpenSSL from prompting for one.
            context.load_cert_chain(credentials.cert_file, credentials.key_file, password="")
        except OSError as error:
            reason = f"cannot load {credentials.cert_file} and its key: {error}"
            raise invalid("cert_file", reason) from None
    elif credentials.key_file:
        raise invalid("cert_file", "is required with key_file")
    return context


def from_status(error: GRPCError, stream: Stream[Any, Any], method: str) -> AttemptError:
    # `trailing_metadata` is not set for a call that is rejected before its request has ended.
    trailers = decode_metadata(stream._stream.trailers or stream._stream.headers or [])
    if isinstance(problem := trailers.get(_PROBLEM_KEY), bytes):
        return AttemptError(Problem.FromString(problem))
    message = error.message or f"{method} returned {error.status.name}"
    if error.status not in _CODES:
        return lost(message, sent=True)
    failure = failed(_CODES[error.status], message)
    failure.is_unimplemented = error.status is Status.UNIMPLEMENTED
    return failure


def close_channel(channel: Channel) -> None:
    """Does not wait for TLS to end or for unsent data, because the node may never respond."""
    # grpclib has no public access to its transport.
    transport = channel._protocol and getattr(channel._protocol.connection, "_transport", None)
    lingers = (
        transport
        and not transport.is_closing()
        and (transport.get_extra_info("ssl_object") or transport.get_write_buffer_size())
    )
    channel.close()
    if transport and lingers:
        transport.abort()
