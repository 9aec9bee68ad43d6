"""Commands and servers: the `seatgrid` binary, unless another program is named."""

import os
import signal
import socket
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from testkit.waiting import DEADLINE_S, until

ROOT = Path(__file__).resolve().parents[3]
BINARY = os.environ.get("SEATGRID", str(ROOT / "target/debug/seatgrid"))
# The developer's own settings must not redirect a test to real services.
ENVIRONMENT = {
    name: value
    for name, value in os.environ.items()
    if not name.startswith(("SEATGRID", "AWS_")) and not name.lower().endswith("_proxy")
}
# An edge needs it, and so does every command that opens its database.
EDGE_KEY = "5e47" * 16
EDGE_KEY_VARIABLE = "SEATGRID_EDGE__ENCRYPTION__KEYS"
STARTUP_S = 90


def run(
    *args: object,
    program: object = BINARY,
    status: int | None = 0,
    stdin: str = "",
    env: Mapping[str, str] | None = None,
    cwd: Path | None = None,
    timeout: float | None = 2 * DEADLINE_S,
) -> subprocess.CompletedProcess[str]:
    """Runs a command to its end. `status=None` accepts any exit status."""
    done = subprocess.run(
        [str(word) for word in (program, *args)],
        input=stdin,
        env=ENVIRONMENT | dict(env or {}),
        cwd=cwd,
        capture_output=True,
        encoding="utf-8",
        timeout=timeout,
    )
    assert status in (None, done.returncode), f"{' '.join(done.args)}\n{done.stdout}{done.stderr}"
    return done


class Server:
    """A process that runs in the directory of its log, and can be started again."""

    program: object = BINARY

    def __init__(self, log: Path, program: object = None) -> None:
        self.log, self.program = log, program or self.program
        self.process: subprocess.Popen[bytes] | None = None

    def spawn(self, *args: object, env: Mapping[str, str] | None = None) -> subprocess.Popen[bytes]:
        with self.log.open("ab") as log:
            self._log_start = log.tell()
            self.process = subprocess.Popen(
                [str(word) for word in (self.program, *args)],
                env=ENVIRONMENT | dict(env or {}),
                cwd=self.log.parent,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        return self.process

    def started(self) -> subprocess.Popen[bytes]:
        assert self.process, "the server was never started"
        return self.process

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def output(self) -> str:
        """The log of the latest process."""
        return self.log.read_bytes()[self._log_start :].decode(errors="replace")

    def await_ready(self, is_ready: Callable[[], object]) -> None:
        """Polls through I/O errors. Fails with the log on a timeout, or if the process exits."""

        def probe() -> object:
            assert self.is_running(), "the process has exited"
            try:
                return is_ready()
            except OSError:
                return False

        try:
            until(probe, timeout=STARTUP_S)
        except AssertionError as error:
            raise AssertionError(f"{error}\n--- {self.log}\n{self.output()[-3000:]}") from None

    def await_port(self, port: int) -> None:
        def listens() -> bool:
            with socket.create_connection(("127.0.0.1", port)):
                return True

        self.await_ready(listens)

    def stop(self, signum: int = signal.SIGINT, timeout: float = DEADLINE_S) -> int | None:
        """Returns the exit status, or `None` if the server was never started."""
        if not self.process:
            return None
        self.process.send_signal(signum)
        try:
            return self.process.wait(timeout)
        finally:
            self.process.kill()

    def kill(self) -> None:
        self.stop(signal.SIGKILL)


@contextmanager
def background(
    log: Path,
    program: object,
    *args: object,
    env: Mapping[str, str] | None = None,
    stop: int = signal.SIGTERM,
) -> Iterator[Server]:
    """Runs a server for a block, and prints the end of its log if the block fails."""
    server = Server(log, program)
    server.spawn(*args, env=env)
    try:
        yield server
    except BaseException:
        print(f"--- {log.name}\n{server.output()[-3000:]}")
        raise
    finally:
        server.stop(stop, STARTUP_S)
