"""A scratch cluster and edge, with seeded users and shows."""

import asyncio
import json
import os
import random
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, closing, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import aiohttp
import jwt
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import load_der_private_key

DEADLINE_S = 120
ZONE = "Floor"
# Relative to the first node's port: client, peer and admin ports of three nodes, and the edge.
NODE_PORTS = [base + node for base in (0, 100, 200) for node in range(3)]
EDGE_PORT = 3
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("SEATGRID")}
CONFIG = """[edge]
listen = "127.0.0.1:{port}"
endpoints = {endpoints}
database_url = "sqlite://edge.db"
rate_limits.enabled = false
waiting_room = {{ pass_ttl_s = 3600, max_active = 1000000 }}
"""


class BenchmarkError(Exception):
    """The edge answered wrongly, so the measurement is void."""


def check(condition: bool, failure: str) -> None:
    if not condition:
        raise BenchmarkError(failure)


def verdict(met: bool) -> str:
    return "met" if met else "MISSED"


async def wait_for(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while not condition():
        check(time.monotonic() < deadline, f"timed out waiting for {what}")
        await asyncio.sleep(0.1)


@dataclass(frozen=True)
class User:
    id: str
    token: str


@dataclass(frozen=True)
class Show:
    id: str
    trip: str


@dataclass
class Deployment:
    directory: Path
    url: str
    pid: int
    api_key: str
    database: sqlite3.Connection
    http: aiohttp.ClientSession
    start_edge: Callable[[], Awaitable[int]]

    def cpu_ms(self) -> float:
        """The edge's CPU time. The clock id is the one of clock_getcpuclockid(3)."""
        return time.clock_gettime(~self.pid << 3 | 2) * 1000

    @asynccontextmanager
    async def stopped(self) -> AsyncIterator[None]:
        os.kill(self.pid, signal.SIGINT)
        await asyncio.to_thread(os.waitid, os.P_PID, self.pid, os.WEXITED | os.WNOWAIT)
        yield
        self.pid = await self.start_edge()

    async def call(self, method: str, path: str, token: str, **body: object) -> dict[str, Any]:
        url, headers = f"{self.url}/api/v1/{path}", {"Authorization": f"Bearer {token}"}
        async with self.http.request(method, url, headers=headers, json=body or None) as response:
            text = await response.text()
        check(response.ok, f"{method} {path}: {response.status} {text}")
        return dict(json.loads(text)["data"])

    async def inventory(self, show: Show, command: str, **body: object) -> dict[str, Any]:
        return await self.call("POST", f"trips/{show.trip}/{command}", self.api_key, **body)

    def seed_users(self, count: int, role: str = "user") -> list[User]:
        """Inserts users and signs their tokens, which avoids hashing a password for each."""
        ids = [str(uuid.uuid4()) for _ in range(count)]
        insert = "INSERT INTO users (id, login, full_name, role, created_at) VALUES (?,?,'',?,0)"
        with self.database:
            self.database.executemany(insert, ((user, user, role) for user in ids))
        [(kid, pkcs8)] = self.database.execute("SELECT kid, pkcs8_hex FROM signing_keys")
        key = load_der_private_key(bytes.fromhex(pkcs8), None)
        assert isinstance(key, Ed25519PrivateKey)
        now = int(time.time())
        claims = {"iss": "seatgrid", "aud": "seatgrid-api", "nbf": now, "exp": now + 3600}

        def sign(user: str) -> str:
            own = {"sub": user, "sid": user, "role": role}
            return jwt.encode(claims | own, key, "EdDSA", {"kid": kid})

        return [User(user, sign(user)) for user in ids]

    async def open_show(self, trip: str, capacity: int, waiting_room: bool = False) -> Show:
        """Opens a general-admission trip and puts it on sale."""
        layout = {"name": "Arena", "zones": [{"name": ZONE, "capacity": capacity}]}
        await self.call("POST", "trips", self.api_key, trip_id=trip, layout=layout)
        [admin] = self.seed_users(1, "admin")
        terms = {"currency": "EUR", "prices": [{"amount": 4500}], "waiting_room": waiting_room}
        show = await self.call("POST", "shows", admin.token, trip_id=trip, **terms)
        return Show(show["id"], trip)


@asynccontextmanager
async def deploy(
    binary: Path,
    node_binary: Path | None = None,
    nodes: int = 3,
    settings: str = "",
    dev_flags: tuple[str, ...] = (),
) -> AsyncIterator[Deployment]:
    port = free_ports()
    address = f"127.0.0.1:{port + EDGE_PORT}"
    endpoints = [f"http://127.0.0.1:{port + node}" for node in range(nodes)]
    async with AsyncExitStack() as stack:
        # Inside the virtual environment, because /tmp may be in memory, where fsync is free.
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=sys.prefix)))
        config = CONFIG.format(port=port + EDGE_PORT, endpoints=json.dumps(endpoints))
        (directory / "edge.toml").write_text(config + settings)

        async def start(program: Path, ready: str, *args: str) -> int:
            log = directory / f"{args[0]}.log"
            process = stack.enter_context(running([str(program), *args], log))
            await wait_for(args[0], lambda: ready in log.read_text() or process.poll() is not None)
            check(process.poll() is None, log.read_text())
            return process.pid

        flags = "--no-edge", "--no-samples", f"--port={port}", f"--nodes={nodes}"
        await start(node_binary or binary, endpoints[-1], "dev", *flags, *dev_flags)
        # Listing trips needs a leader on every shard.
        ready = ["trip", "list", f"--endpoints={endpoints[0]}", f"--timeout={DEADLINE_S}s"]
        subprocess.run([binary, *ready], env=ENVIRONMENT, capture_output=True, check=True)
        start_edge = partial(start, binary, address, "edge", "--config=edge.toml")
        pid = await start_edge()
        create = ["api-key", "create", "bench", "--scope=manage", "--config=edge.toml", "-ojson"]
        key = json.loads(subprocess.check_output([binary, *create], cwd=directory, env=ENVIRONMENT))
        database = stack.enter_context(closing(sqlite3.connect(directory / "edge.db", DEADLINE_S)))
        connector = aiohttp.TCPConnector(limit=0, keepalive_timeout=5)
        http = await stack.enter_async_context(aiohttp.ClientSession(connector=connector))
        yield Deployment(
            directory, f"http://{address}", pid, key["key"], database, http, start_edge
        )


@contextmanager
def running(command: list[str], log: Path) -> Iterator[subprocess.Popen[bytes]]:
    with (
        log.open("wb") as out,
        subprocess.Popen(command, cwd=log.parent, env=ENVIRONMENT, stdout=out, stderr=out) as child,
    ):
        try:
            yield child
        finally:
            child.send_signal(signal.SIGINT)


def free_ports() -> int:
    for first in random.sample(range(27_000, 32_000), 100):
        try:
            for offset in [*NODE_PORTS, EDGE_PORT]:
                socket.create_server(("127.0.0.1", first + offset)).close()
        except OSError:
            continue
        return first
    raise BenchmarkError("no free ports")
