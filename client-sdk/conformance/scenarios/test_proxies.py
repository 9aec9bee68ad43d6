"""The proxies' own faults, on which the other scenarios rely."""

import socket
from contextlib import suppress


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
