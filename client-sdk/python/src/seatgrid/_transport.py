"""gRPC connections.

They use grpclib rather than grpcio, whose asyncio API does not support several event loops in one
process, which `Client` needs, and does not tell whether a failed request was sent.
"""

import logging
import ssl
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Generic, NamedTuple, TypeVar
from urllib.parse import urlsplit

from google.protobuf.message import Message
from grpclib.client import Channel, Stream
from grpclib.config import Configuration
from grpclib.const import Cardinality, Status
from grpclib.exceptions import GRPCError

from seatgrid._enums import Code
from seatgrid._errors import InvalidRequestError, invalid
from seatgrid._failure import AttemptError, failed, lost
from seatgrid._options import Credentials
from seatgrid._tasks import race
from seatgrid.v1.types_pb2 import Problem

R = TypeVar("R", bound=Message)

log = logging.getLogger("seatgrid")

HISTORY_KEY = "seatgrid-history"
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
    cardinality: Cardinality = Cardinality.UNARY_UNARY


class Address(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class Dialer:
    """Everything that is needed to connect to a node."""

    def __init__(self, credentials: Credentials | None, history: int | None = None) -> None:
        self._credentials = credentials
        self._modified = self._modification_times()
        self._context = _tls_context(credentials) if credentials else None
        # The client learns leaders from NOT_LEADER replies, which forwarding would hide.
        self.metadata = {"seatgrid-no-forward": "1", "seatgrid-exact-codes": "1"}
        if history is not None:
            self.metadata[HISTORY_KEY] = str(history)
        if credentials and credentials.token is not None:
            token = credentials.token.strip()
            if not (token and token.isascii() and token.isprintable()):
                raise invalid("token", "is empty or cannot be sent in a header")
            self.metadata["authorization"] = f"Bearer {token}"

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
        return Channel(address.host, address.port, ssl=self._context, config=_CONFIGURATION)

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


def _from_status(error: GRPCError, method: str) -> AttemptError:
    message = error.message or f"{method} returned {error.status.name}"
    # grpclib drops the `Problem` of a call that is rejected before its request has ended.
    if error.status is Status.FAILED_PRECONDITION and "has replaced history" in message:
        return failed(Code.HISTORY_CHANGED, message)
    failure = failed(_CODES.get(error.status, Code.UNKNOWN_OUTCOME), message)
    failure.is_unimplemented = error.status is Status.UNIMPLEMENTED
    return failure


class Connection:
    """An HTTP/2 connection that opens on demand. Every failure is an `AttemptError`."""

    def __init__(self, address: Address, dialer: Dialer) -> None:
        self.address = address
        self._dialer = dialer
        self._channel: Channel | None = None

    async def unary(
        self,
        method: Method[R],
        requests: Sequence[Message],
        timeout: float,
        resent: bool = False,
        traceparent: str = "",
    ) -> R:
        async def exchange() -> R:
            async with self.stream(method, timeout, resent, traceparent) as stream:
                for number, request in enumerate(requests, 1):
                    await stream.send_message(request, end=number == len(requests))
                response = await stream.recv_message()
            if response is None:
                raise lost(f"{self.address} sent no response", sent=True)
            return response

        return await race(exchange())

    @asynccontextmanager
    async def stream(
        self,
        method: Method[R],
        timeout: float | None = None,
        resent: bool = False,
        traceparent: str = "",
    ) -> AsyncIterator[Stream[Message, R]]:
        """Must be used in a task of `race`."""
        channel = self._channel = self._channel or self._dialer.channel(self.address)
        metadata = self._dialer.metadata
        if resent:
            metadata = metadata | {"seatgrid-resent": "1"}
        if traceparent:
            metadata = metadata | {"traceparent": traceparent}
        path, kind = f"/seatgrid.v1.{method.name}", method.cardinality
        stream = channel.request(
            path, kind, Message, method.response, timeout=timeout, metadata=metadata
        )
        try:
            async with stream:
                yield stream
        except AttemptError:
            raise
        except GRPCError as error:
            problem = stream.trailing_metadata and stream.trailing_metadata.get(_PROBLEM_KEY)
            if isinstance(problem, bytes):
                raise AttemptError(Problem.FromString(problem)) from None
            raise _from_status(error, method.name) from None
        except TimeoutError:
            raise lost(f"{self.address} timed out", sent=stream.peer is not None) from None
        except Exception as error:
            # grpclib and h2 raise many types for a broken connection, even AssertionError.
            if channel is self._channel:
                self._channel = None
            message = f"{self.address}: {str(error) or type(error).__name__}"
            raise lost(message, sent=stream.peer is not None) from None
        finally:
            if channel is not self._channel:
                _close(channel)

    def close(self) -> None:
        if self._channel is not None:
            _close(self._channel)
            self._channel = None


def _close(channel: Channel) -> None:
    """Does not wait for the node to end TLS, because the event loop may stop before that."""
    # grpclib has no public access to its transport.
    transport = channel._protocol and getattr(channel._protocol.connection, "_transport", None)
    is_tls = transport and not transport.is_closing() and transport.get_extra_info("ssl_object")
    channel.close()
    if transport and is_tls:
        transport.abort()
