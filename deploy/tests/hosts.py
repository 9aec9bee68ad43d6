"""Runs the command of a container with the real binary, on a host of its own.

A host is a network namespace with a DNS name. The container's directories are moved below a
temporary one. No image is involved. PostgreSQL and the collector run on the bridge between hosts.
"""

import re
import ssl
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from pathlib import Path
from subprocess import Popen

from harness import SEATGRID, run, until
from testkit.postgres import postgres_program, postgres_server
from testkit.processes import background
from testkit.web import http

BRIDGE = "10.99.0.254"
SLOW_RAFT = """
[raft]
heartbeat_ms = 200
election_timeout_min_ms = 600
election_timeout_max_ms = 1200
"""


class Hosts:
    def __init__(self, stack: ExitStack, directory: Path, names: list[str]) -> None:
        self.stack, self.directory = stack, directory
        self.servers: dict[str, Popen[bytes]] = {}
        self.numbers = {name: number for number, name in enumerate(names, 1)}
        lines = [f"10.99.0.{number} {name}\n" for name, number in self.numbers.items()]
        (directory / "hosts").write_text("".join(lines) + f"{BRIDGE} postgres jaeger\n")
        self._mount("--bind", directory / "hosts", "/etc/hosts")
        self._mount("-t", "tmpfs", "none", "/run")
        run("ip", "link", "add", "bridge0", "up", "type", "bridge")
        stack.callback(run, "ip", "link", "delete", "bridge0")
        run("ip", "address", "add", f"{BRIDGE}/24", "dev", "bridge0")
        for number in self.numbers.values():
            host, link = f"host{number}", f"veth{number}"
            run("ip", "netns", "add", host)
            run("ip", "link", "add", link, "type", "veth", "peer", "eth0", "netns", host)
            stack.callback(run, "ip", "link", "delete", link)
            run("ip", "link", "set", link, "master", "bridge0", "up")
            run("ip", "-n", host, "address", "add", f"10.99.0.{number}/24", "dev", "eth0")
            for device in ["lo", "eth0"]:
                run("ip", "-n", host, "link", "set", device, "up")

    def _mount(self, *words: object) -> None:
        run("mount", *words)
        self.stack.callback(run, "umount", "--lazy", words[-1])

    def start(
        self, name: str, args: Iterable[str], env: Mapping[str, str], files: Mapping[str, str]
    ) -> list[str]:
        """Starts a server, and returns the command line for further commands on its host."""
        command = self.command(name, args, env, files)
        log = self.directory / name / "log"
        self.servers[name] = self.stack.enter_context(background(log, *command)).started()
        return [*command[: command.index(SEATGRID) + 1], "--timeout=30s", "-ojson"]

    def command(
        self, name: str, args: Iterable[str], env: Mapping[str, str], files: Mapping[str, str]
    ) -> list[str]:
        """Writes a container's files, and returns its command line."""
        root = self.directory / name
        root.mkdir(exist_ok=True)

        def moved(text: str) -> str:
            return re.sub(r"/(etc|var/lib)/seatgrid", lambda found: f"{root}{found[0]}", text)

        for path, text in files.items():
            Path(moved(path)).parent.mkdir(parents=True, exist_ok=True)
            Path(moved(path)).write_text(moved(shrunk(text) if path.endswith(".toml") else text))
        env = {**env, "SEATGRID_RESERVE_MIB": "0", "SEATGRID_WORKERS": "1"}
        command = ["ip", "netns", "exec", f"host{self.numbers[name]}", "env"]
        command += [*(f"{key}={moved(value)}" for key, value in env.items()), SEATGRID]
        return [*command, *map(moved, args)]

    def start_postgres(self, user: str, password: str) -> None:
        start_postgres(self.stack, BRIDGE, user, password)

    def await_ready(self, name: str, url: str, tls: ssl.SSLContext | None = None) -> None:
        """Requests a probe's URL, in which 127.0.0.1 stands for the host."""
        until(lambda: http(url.replace("127.0.0.1", name), tls=tls))


def start_postgres(stack: ExitStack, host: str, user: str, password: str) -> None:
    """Creates a user and a database of the same name, as PostgreSQL's image does."""
    stack.enter_context(postgres_server(host, 5432, user, password))
    run(postgres_program("createdb"), "-h", host, "-U", user, user, env={"PGPASSWORD": password})


def shrunk(config: str) -> str:
    """Lets three debug nodes share a busy machine."""
    return re.sub(r"shards = \d+", "shards = 2", config) + SLOW_RAFT


def put_on_sale(seatgrid: list[str], layout: Path) -> None:
    run(*seatgrid, "trip", "open", "coach-101", "--layout", layout)
    run(*seatgrid, "trip", "publish", "coach-101", "--currency=EUR", "--price=10")
