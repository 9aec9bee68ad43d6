"""A host name with several addresses, of which some are dead."""

import asyncio
import socket
import ssl
import sys
from contextlib import ExitStack

import pytest

from seatgrid import AsyncClient, Client, Options, UnavailableError, call_deadline
from seatgrid._transport import Address, Dialer
from seatgrid.testing import TestCluster
from testkit.processes import BINARY

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs several loopback addresses")

NAME = "seatgrid.invalid"
# No timeout moves the client on to the next address.
OPTIONS = Options(deadline=3600, attempt_timeout=3600, connect_timeout=3600)


@pytest.fixture
def resolve(monkeypatch, endpoint):
    """Gives the name one dead address of each listed kind, and then the node's own."""
    host, _, port = endpoint.removeprefix("http://").rpartition(":")
    look_up = socket.getaddrinfo

    def dead_address(number, kind):
        address = f"127.0.0.{number}", int(port)
        listener = sockets.enter_context(socket.socket())
        listener.bind(address)
        if kind != "refuses":
            listener.listen(0 if kind == "drops packets" else 16)
        if kind == "drops packets":
            # Linux drops further connection requests while the queue is full.
            sockets.enter_context(socket.create_connection(address))
        return address[0]

    def resolve(*kinds, has_node=True):
        addresses = [dead_address(number, kind) for number, kind in enumerate(kinds, 101)]
        addresses += [host] * has_node

        def getaddrinfo(name, *args, **kwargs):
            hosts = addresses if name == NAME else [name]
            return [entry for it in hosts for entry in look_up(it, *args, **kwargs)]

        monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
        return f"{NAME}:{port}"

    with ExitStack() as sockets:
        yield resolve


@pytest.mark.parametrize("kind", ["drops packets", "hangs", "refuses"])
def test_the_blocking_client_connects_past_a_dead_address(trip, resolve, kind):
    with Client(resolve(kind), options=OPTIONS) as client:
        assert client.hold(trip, "1A").seats == ("1A",)


def test_the_asyncio_client_connects_past_dead_addresses(trip, resolve):
    async def main():
        async with AsyncClient(resolve("drops packets", "hangs"), options=OPTIONS) as client:
            return await client.hold(trip, "1A")

    assert asyncio.run(main()).seats == ("1A",)


def test_the_certificate_is_checked_against_the_name_and_not_its_address(monkeypatch, patient):
    def getaddrinfo(_, *args, **kwargs):
        return look_up("127.0.0.1", *args, **kwargs)

    async def connect(address):
        async with Dialer(cluster.credentials).channel(address) as channel:
            await channel.__connect__()

    look_up = socket.getaddrinfo
    monkeypatch.setenv("SEATGRID_BIN", BINARY)
    with TestCluster(secure=True) as cluster:
        port = cluster.endpoints[0].rpartition(":")[2]
        monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
        with Client(f"localhost:{port}", options=patient, credentials=cluster.credentials):
            pass
        with pytest.raises(ssl.SSLCertVerificationError, match="Hostname mismatch"):
            asyncio.run(connect(Address(NAME, int(port))))


def test_a_name_with_only_dead_addresses_is_unavailable_at_the_deadline_of_the_call(resolve):
    client = Client(resolve("drops packets", "hangs", has_node=False), options=OPTIONS)
    with pytest.raises(UnavailableError), call_deadline(0.5):
        client.connect()
    client.close()
