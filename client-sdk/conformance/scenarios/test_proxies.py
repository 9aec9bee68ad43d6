"""The proxies' own faults, on which the other scenarios rely."""

import os
import socket
from contextlib import suppress

from harness import sockets


def test_refusing_closes_a_connection_that_has_just_been_accepted(proxies):
    host, port = proxies.address("client", 1).split(":")
    for _ in range(20):
        with socket.create_connection((host, int(port)), timeout=10) as connection:
            proxies.refuse(1)
            with suppress(ConnectionResetError):
                # The node may have sent its HTTP/2 settings. An open connection times out.
                while connection.recv(1 << 16):
                    pass
        proxies.resume()


def test_the_process_that_opened_a_connection_is_found():
    """Otherwise a fault for clients would also hit the connections of nodes."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        target = server.getsockname()
        with socket.create_connection(target) as connection:
            ports = connection.getsockname()[1], target[1]
            assert sockets.owner(*ports, {1: os.getppid(), 2: os.getpid()}) == 2
            assert sockets.owner(*ports, {1: os.getppid()}) is None
