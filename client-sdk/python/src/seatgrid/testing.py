"""Runs a real, temporary cluster for tests. With pytest, use the fixture `seatgrid_cluster`."""

import json
import os
import selectors
import shutil
import subprocess
import tempfile
import time
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field, fields
from datetime import timedelta
from importlib import metadata
from pathlib import Path
from typing import IO, Any, Self

from seatgrid._arguments import check
from seatgrid._client import Client
from seatgrid._options import Credentials, Options
from seatgrid._wire import Duration, to_ms

__all__ = ["ClusterError", "Shop", "TestCluster", "find_binary"]

_BINARY_PACKAGE = "seatgrid-bin"
# Both are longer than the binary's own timeouts, whose errors say more.
_START_TIMEOUT_S = 120
_STOP_TIMEOUT_S = 30


class ClusterError(Exception):
    """The binary is missing, the cluster did not start, or a command failed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Shop:
    """The HTTP API and shop of a cluster that was started with `edge=True`."""

    url: str
    api_key: str = field(repr=False)
    admin_email: str
    admin_password: str = field(repr=False)
    #: Sent e-mails are files in this directory.
    mail_dir: str


class TestCluster:
    """Starts `seatgrid dev --ephemeral` and waits until it is ready.

    The cluster stops, and its data is deleted, at `stop`, at the end of a `with` block, or when
    this process ends in any way.
    """

    # Keeps pytest from collecting the class because of its name.
    __test__ = False

    def __init__(
        self,
        *,
        nodes: int = 1,
        edge: bool = False,
        samples: bool = False,
        faults: bool = False,
        secure: bool = False,
    ) -> None:
        self._binary = find_binary()
        flags = {"no-edge": not edge, "no-samples": not samples, "faults": faults, "secure": secure}
        arguments = [f"--nodes={nodes}", *(f"--{flag}" for flag, on in flags.items() if on)]
        with ExitStack() as cleanup:
            ready = _start(cleanup, [self._binary, "dev", "--ephemeral", *arguments])
            self._cleanup = cleanup.pop_all()

        self.endpoints: list[str] = ready["endpoints"]
        #: Holds the data and logs of the nodes.
        self.directory = Path(ready["dir"])
        #: The ids of the sample trips.
        self.trips: list[str] = ready["trips"]
        self.shop = _shop(ready["shop"]) if ready.get("shop") else None
        #: An administrator's certificate, if the cluster is secure.
        self.credentials: Credentials | None = None
        #: The variables that point a program at this cluster.
        self.env = {"SEATGRID_ENDPOINTS": ",".join(self.endpoints)}
        if faults:
            self.env["SEATGRID_FAULTS_TOKEN_FILE"] = str(self.directory / "faults.token")
        if secure:
            certs = self.directory / "certs"
            ca, cert, key = (str(certs / name) for name in ("ca.crt", "admin.crt", "admin.key"))
            self.credentials = Credentials(ca, cert, key)
            self.env.update(SEATGRID_TLS_CA=ca, SEATGRID_TLS_CERT=cert, SEATGRID_TLS_KEY=key)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def client(self, options: Options | None = None) -> Client:
        """Returns a new client, which `stop` closes. Its default deadline suits a busy machine."""
        options = options or Options(deadline=30)
        client = Client(self.endpoints, options=options, credentials=self.credentials)
        return self._cleanup.enter_context(client)

    def advance(self, by: Duration) -> None:
        """Moves the cluster's time forward, and returns once everything that is due has expired."""
        if not isinstance(by, timedelta):
            check("by", by, float)
        self.run("clock", "advance", f"{to_ms('by', by) if by else 0}ms")

    def run(self, *arguments: str | os.PathLike[str]) -> str:
        """Runs a `seatgrid` command against this cluster, and returns its standard output."""
        done = subprocess.run(
            [self._binary, *arguments],
            env=_neutral_environment() | self.env,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
        )
        if done.returncode != 0:
            command = " ".join(map(str, ["seatgrid", *arguments]))
            raise ClusterError(f"`{command}` exited with {done.returncode}:\n{done.stderr}".strip())
        return done.stdout

    def stop(self) -> None:
        """Closes the clients, stops the cluster and deletes its data. Further calls do nothing."""
        self._cleanup.close()


def find_binary() -> str:
    """Returns the file in `SEATGRID_BIN`, else that of `seatgrid-bin`, else the one on `PATH`."""
    if chosen := os.environ.get("SEATGRID_BIN"):
        found = shutil.which(chosen)
        if not found:
            raise ClusterError(f"SEATGRID_BIN is {chosen!r}, which is not an executable file")
    else:
        found = _packaged_binary() or shutil.which("seatgrid")
        if not found:
            raise ClusterError(
                f"the seatgrid binary was not found: install the wheel of {_BINARY_PACKAGE}, "
                "put seatgrid on PATH, or set SEATGRID_BIN to its path"
            )
    # Tests may change the working directory.
    return str(Path(found).absolute())


def _packaged_binary() -> str | None:
    """Does not depend on `PATH`, which lacks a virtual environment that is not activated."""
    try:
        package = metadata.distribution(_BINARY_PACKAGE)
    except metadata.PackageNotFoundError:
        return None
    recorded = [str(file) for file in package.files or [] if file.name == "seatgrid"]
    # `pip install --target` moves the file after recording its path.
    paths = (Path(str(package.locate_file(name))) for name in ["bin/seatgrid", *recorded])
    return next((str(path.resolve()) for path in paths if path.is_file()), None)


def _neutral_environment() -> dict[str, str]:
    """Leaves out the variables that configure, or point to, another cluster."""
    return {name: value for name, value in os.environ.items() if not name.startswith("SEATGRID_")}


def _start(cleanup: ExitStack, command: list[str]) -> dict[str, Any]:
    """Returns the JSON line that the cluster prints once it is ready."""
    # Unlike a pipe, a file cannot fill up, and stays writable after this process has died.
    stderr = cleanup.enter_context(tempfile.TemporaryFile())  # noqa: SIM115
    try:
        process = subprocess.Popen(
            command,
            env=_neutral_environment(),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=stderr,
            # The cluster must outlive a SIGKILL to this process group to delete its directory.
            start_new_session=True,
        )
    except OSError as error:
        raise ClusterError(f"cannot run {command[0]}: {error.strerror}") from error
    assert process.stdout is not None
    cleanup.enter_context(process.stdout)
    cleanup.callback(_terminate, process)

    line = _read_line(process.stdout)
    with suppress(ValueError):
        if isinstance(ready := json.loads(line or b""), dict) and "endpoints" in ready:
            return ready
    if line == b"":
        # Its output has ended, so it is about to exit with its own status.
        with suppress(subprocess.TimeoutExpired):
            process.wait(_STOP_TIMEOUT_S)
    _terminate(process)
    if line is None:
        reason = f"was not ready after {_START_TIMEOUT_S} s"
    elif line:
        reason = f"printed {line[:200].decode(errors='replace')!r} instead of its addresses"
    else:
        reason = f"exited with {process.returncode}"
    stderr.seek(0)
    details = stderr.read().decode(errors="replace")
    raise ClusterError(f"`{' '.join(command)}` {reason}:\n{details}".strip(":\n"))


def _read_line(pipe: IO[bytes]) -> bytes | None:
    """Returns `None` on timeout."""
    deadline, data = time.monotonic() + _START_TIMEOUT_S, b""
    with selectors.DefaultSelector() as selector:
        selector.register(pipe, selectors.EVENT_READ)
        while b"\n" not in data:
            if not selector.select(deadline - time.monotonic()):
                return None
            if not (chunk := os.read(pipe.fileno(), 65_536)):
                break
            data += chunk
    return b"".join(data.partition(b"\n")[:2])


def _terminate(process: subprocess.Popen[bytes]) -> None:
    process.terminate()
    try:
        process.wait(_STOP_TIMEOUT_S)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


def _shop(printed: dict[str, str]) -> Shop:
    return Shop(**{each.name: printed[each.name] for each in fields(Shop)})
