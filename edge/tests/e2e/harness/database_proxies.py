"""What can stand between an edge and PostgreSQL: a network that goes silent, and PgBouncer."""

import os
import re
import select
import shutil
import socket
import tempfile
import threading
from collections import defaultdict
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from socketserver import ThreadingTCPServer

from harness.databases import Postgres
from harness.processes import Server, free_port


@dataclass
class Trigger:
    marker: bytes
    deliver: bool
    partition: bool


class SilentProxy(ThreadingTCPServer):
    """A silenced connection stays open at both ends and never carries another byte."""

    def __init__(self, database: Postgres) -> None:
        super().__init__(("127.0.0.1", 0), None)
        self.url = Postgres(self.server_address[1], database.name).url
        self.triggered, self._closed = threading.Event(), threading.Event()
        self._target = "127.0.0.1", database.port
        self._trigger: Trigger | None = None
        self._partitioned = threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def silence_commit(self, marker: str, deliver: bool = False, partition: bool = False) -> None:
        """Silences the next transaction that sends `marker`, at its COMMIT.

        With `deliver`, only the reply is lost. `partition` silences all other connections too.
        """
        self.triggered.clear()
        self._trigger = Trigger(marker.encode(), deliver, partition)

    def heal(self) -> None:
        """New connections work again."""
        self._partitioned = threading.Event()

    def finish_request(self, client: socket.socket, _address: object) -> None:
        with suppress(OSError), socket.create_connection(self._target) as server:
            for side in (client, server):
                side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if self._forward(client, server):
                self._closed.wait()

    def _forward(self, client: socket.socket, server: socket.socket) -> bool:
        """Returns whether the connection was silenced rather than closed."""
        partitioned, sent = self._partitioned, b""
        while not self._closed.is_set():
            for source in select.select([client, server], [], [], 0.2)[0]:
                if partitioned.is_set():
                    return True
                if not (data := source.recv(65536)):
                    return False
                if source is client and (trigger := self._trigger):
                    sent = data if b"BEGIN " in data else sent + data
                    if b"COMMIT\0" in data and trigger.marker in sent:
                        self._trigger = None
                        if trigger.partition:
                            partitioned.set()
                        if trigger.deliver:
                            server.sendall(data)
                        self.triggered.set()
                        return True
                if source is client:
                    server.sendall(self._request(data))
                else:
                    client.sendall(self._reply(data))
        return False

    def _request(self, data: bytes) -> bytes:
        return data

    def _reply(self, data: bytes) -> bytes:
        return data

    def server_close(self) -> None:
        self._closed.set()
        self.shutdown()
        super().server_close()


class RecordingProxy(SilentProxy):
    """Keeps the server's replies, which name the columns of every result."""

    def __init__(self, database: Postgres) -> None:
        self._replies: dict[int, bytearray] = defaultdict(bytearray)
        super().__init__(database)

    def _reply(self, data: bytes) -> bytes:
        self._replies[threading.get_ident()] += data
        return data

    def has_replied(self, text: str) -> bool:
        return any(text.encode() in replies for replies in list(self._replies.values()))


class SettingsDroppingProxy(SilentProxy):
    """Drops the settings of sessions, like a pooler that has replaced its server connections."""

    def _request(self, data: bytes) -> bytes:
        # A simple query is "Q", its length in four bytes, and its text. Spaces keep the length.
        if data[:1] != b"Q" or data[5:9] != b"SET ":
            return data
        return re.sub(rb"SET (?!LOCAL)[^;\0]*", lambda found: b" " * len(found[0]), data)


@contextmanager
def pgbouncer(database: Postgres, **settings: str):
    """Yields the URL of the database behind PgBouncer."""
    program, port = shutil.which("pgbouncer") or shutil.which("/usr/sbin/pgbouncer"), free_port()
    assert program, "pgbouncer not found (Debian: apt-get install pgbouncer)"
    settings |= {"listen_addr": "127.0.0.1", "listen_port": str(port), "unix_socket_dir": ""}
    if os.geteuid() == 0:  # PgBouncer does not run as root.
        settings["user"] = "nobody"
    lines = [
        "[databases]",
        f"* = host=127.0.0.1 port={database.port} user=postgres",
        "[pgbouncer]",
        "auth_type = any",
        *(f"{name} = {value}" for name, value in settings.items()),
    ]
    with tempfile.TemporaryDirectory() as directory:
        config, server = Path(directory, "pgbouncer.ini"), Server(Path(directory, "log"))
        config.write_text("\n".join(lines))
        server.program = program
        server.spawn(config)
        try:
            server.await_port(port)
            yield Postgres(port, database.name).url
        finally:
            server.process.kill()
            server.process.wait()
