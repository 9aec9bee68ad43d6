"""Loopback ports that stay reserved while their server is down.

A process locks a block of ports by listening on its first one. `node/src/net/ports.rs` and
`testkit/node/ports.mjs` lock the same blocks, so suites in all three languages can run at once.
"""

import random
import socket
import threading
from collections.abc import Collection

_ALL, _BLOCK = range(10_240, 20_992), 32
_mutex = threading.Lock()
# The ports of this process's blocks that it has not handed out.
_unused: set[int] = set()


def free_port(offsets: Collection[int] = (0,)) -> int:
    """Returns a port, and reserves those at `offsets` from it until this process exits."""
    with _mutex:
        for first in sorted(_unused) + random.SystemRandom().sample(_ALL, 200):
            ports = {first + offset for offset in offsets}
            if all(map(_is_available, ports)):
                _unused.difference_update(ports)
                return first
    raise OSError(f"no free ports in {_ALL}")


def _is_available(port: int) -> bool:
    if port not in _ALL:
        return False
    try:
        if port not in _unused:
            lock = port - port % _BLOCK
            socket.create_server(("127.0.0.1", lock)).detach()
            _unused.update(range(lock + 1, lock + _BLOCK))
        socket.create_server(("127.0.0.1", port)).close()
    except OSError:
        return False
    return True
