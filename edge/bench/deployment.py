"""A scratch cluster and edge, with seeded users and shows."""

import asyncio
import base64
import json
import os
import signal
import sqlite3
import sys
import tempfile
import time
import uuid
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager, closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
import jwt
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.serialization import load_der_private_key

from testkit.cluster import Cluster
from testkit.ports import free_port
from testkit.processes import EDGE_KEY, Server, run
from testkit.waiting import pauses

DEADLINE_S = 120
ZONE = "Floor"
CONFIG = """[edge]
time_zone = "UTC"
listen = "127.0.0.1:{port}"
endpoints = {endpoints}
database_url = "sqlite://edge.db"
payments.provider = "sandbox"
encryption.keys = ["{key}"]
rate_limits.enabled = false
waiting_room = {{ pass_ttl_s = 3600, max_active = 1000000 }}
"""


class BenchmarkError(Exception):
    """The edge answered wrongly, so the measurement is void."""


def check(condition: bool, failure: str) -> None:
    if not condition:
        raise BenchmarkError(failure)


def decrypted(stored: str) -> str:
    """A binary of 0.5.0, with which a run may compare this one, stores its signing key in clear."""
    if not stored.startswith("enc1."):
        return stored
    sealed = base64.b64decode(stored.split(":")[1] + "==")
    nonce, ciphertext = sealed[:12], sealed[12:]
    return AESGCM(bytes.fromhex(EDGE_KEY)).decrypt(nonce, ciphertext, None).decode()


def verdict(met: bool) -> str:
    return "met" if met else "MISSED"


async def wait_for(what: str, condition: Callable[[], bool]) -> None:
    for pause in pauses(DEADLINE_S):
        if condition():
            return
        await asyncio.sleep(pause)
    check(condition(), f"timed out waiting for {what}")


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
        if token == self.api_key:
            headers["Idempotency-Key"] = uuid.uuid4().hex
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
        [(kid, stored)] = self.database.execute("SELECT kid, pkcs8_hex FROM signing_keys")
        key = load_der_private_key(bytes.fromhex(decrypted(stored)), None)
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
    shards: int = 3,
) -> AsyncIterator[Deployment]:
    port = free_port()
    address = f"127.0.0.1:{port}"
    async with AsyncExitStack() as stack:
        # Inside the virtual environment, because /tmp may be in memory, where fsync is free.
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=sys.prefix)))
        cluster = Cluster(directory / "cluster", nodes, shards, node_binary or binary)
        stack.callback(cluster.close)
        cluster.start_dev("--no-edge", "--no-samples")
        config = CONFIG.format(port=port, key=EDGE_KEY, endpoints=json.dumps(cluster.endpoints))
        (directory / "edge.toml").write_text(config + settings)
        edge = Server(directory / "edge.log", binary)
        stack.callback(edge.stop, timeout=DEADLINE_S)

        async def start_edge() -> int:
            process = edge.spawn("edge", "--config=edge.toml")
            await asyncio.to_thread(edge.await_ready, lambda: address in edge.output())
            return process.pid

        pid = await start_edge()
        create = ["api-key", "create", "bench", "--scope=manage", "--config=edge.toml", "-ojson"]
        key = json.loads(run(*create, program=binary, cwd=directory).stdout)
        database = stack.enter_context(closing(sqlite3.connect(directory / "edge.db", DEADLINE_S)))
        connector = aiohttp.TCPConnector(limit=0, keepalive_timeout=5)
        http = await stack.enter_async_context(aiohttp.ClientSession(connector=connector))
        yield Deployment(
            directory, f"http://{address}", pid, key["key"], database, http, start_edge
        )
