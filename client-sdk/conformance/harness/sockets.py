"""Finds the process that opened a loopback connection. Needs Linux."""

import os
import socket
import struct
from collections.abc import Mapping
from contextlib import suppress

# See sock_diag(7). Reading /proc/net/tcp instead would stall the proxies for 10 ms or more.
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST = 4, 20, 1
ALL_STATES = NO_COOKIE = 0xFFFFFFFF
LOOPBACK = socket.inet_aton("127.0.0.1")
#: `nlmsghdr`: length, type, flags, sequence number and port id.
HEADER = struct.Struct("=IHHII")
#: `inet_diag_msg`, of which only the inode is read.
RESPONSE = struct.Struct("=68xI")


def owner(source_port: int, target_port: int, pids: Mapping[int, int]) -> int | None:
    """The key of the process in `pids` that connected from `source_port` to `target_port`."""
    inode = _inode(source_port, target_port)
    # Its process has closed it. Searching for those would let a backlog of connections grow.
    if not inode:
        return None
    name = f"socket:[{inode}]"
    return next((key for key, pid in pids.items() if name in _open_files(pid)), None)


def _inode(source_port: int, target_port: int) -> int | None:
    request = struct.pack("=BBxxI", socket.AF_INET, socket.IPPROTO_TCP, ALL_STATES)
    request += struct.pack("!HH16s16s", source_port, target_port, LOOPBACK, LOOPBACK)
    request += struct.pack("=III", 0, NO_COOKIE, NO_COOKIE)
    header = HEADER.pack(HEADER.size + len(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, 0, 0)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(header + request)
        response = kernel.recv(4096)
    _, kind, *_ = HEADER.unpack_from(response)
    # Any other type is an error: the connection has closed.
    return RESPONSE.unpack_from(response, HEADER.size)[0] if kind == SOCK_DIAG_BY_FAMILY else None


def _open_files(pid: int) -> set[str]:
    names = set()
    # The process can exit, or close a file, at any time.
    with suppress(OSError), os.scandir(f"/proc/{pid}/fd") as descriptors:
        for descriptor in descriptors:
            with suppress(OSError):
                names.add(os.readlink(descriptor))  # noqa: PTH115
    return names
