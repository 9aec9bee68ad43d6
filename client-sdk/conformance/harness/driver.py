"""The runner's side of the driver protocol."""

import itertools
import json
import shlex
import subprocess
import threading
from concurrent.futures import Future
from types import SimpleNamespace

from harness.waiting import DEADLINE_S, until
from testkit.processes import ENVIRONMENT

_numbers = itertools.count()
#: The operations after which an object needs no closing.
ENDINGS = {"close", "discard", "close_in_guard", "guard_confirm", "guard_drop"}


class Call:
    """A request in flight."""

    def __init__(self):
        self.future = Future()

    def outcome(self):
        """The result, or the error with its `kind`."""
        response = self.future.result(DEADLINE_S)
        error = response.get("error")
        assert not error or error["kind"] != "driver", error
        return SimpleNamespace(failed=bool(error), **(error or response["ok"] or {}))

    def result(self):
        outcome = self.outcome()
        assert not outcome.failed, outcome
        return outcome

    def error(self):
        outcome = self.outcome()
        assert outcome.failed, outcome
        return outcome


class Driver:
    def __init__(self, command, directory):
        self._process = subprocess.Popen(
            shlex.split(command),
            cwd=directory,
            env=ENVIRONMENT,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            encoding="utf-8",
        )
        self._ids, self._calls = itertools.count(1), {}
        self._writing = threading.Lock()
        threading.Thread(target=self._read, daemon=True).start()

    def start(self, op, **fields):
        number, call = next(self._ids), Call()
        self._calls[number] = call
        line = json.dumps({"id": number, "op": op, **fields})
        with self._writing:
            print(line, file=self._process.stdin, flush=True)
        return call

    def stop(self):
        self._process.stdin.close()
        try:
            assert self._process.wait(DEADLINE_S) == 0
        finally:
            self._process.kill()

    def _read(self):
        for line in self._process.stdout:
            response = json.loads(line)
            self._calls.pop(response["id"]).future.set_result(response)
        for call in list(self._calls.values()):
            call.future.set_exception(AssertionError("the driver has exited"))


class Handle:
    """A client, guard, watch, tail or consumer. `handle.OP(...)` returns the result."""

    def __init__(self, driver, kind, **context):
        self._driver, self._context = driver, context | {kind: f"n{next(_numbers)}"}
        self._prefix = "" if kind == "client" else f"{kind}_"
        self._children = []
        self.is_open = False

    def start(self, op, **fields):
        if (op in ENDINGS or self._prefix + op in ENDINGS) and not fields.get("keep"):
            self.is_open = False
        return self._driver.start(self._prefix + op, **self._context, **fields)

    def error(self, op, **fields):
        return self.start(op, **fields).error()

    def settled(self, op, **fields):
        """Repeats a call until its outcome is final, for a client with a short deadline."""

        def attempt():
            outcome = self.start(op, **fields).outcome()
            return not (outcome.failed and outcome.kind in ("unknown", "unavailable")) and outcome

        return until(attempt)

    def warm_up(self, trip):
        """Opens a client's streams and connections to the leader of `trip`."""
        # A refusal changes nothing. A client may use its streams in turn.
        for _ in range(4):
            until(lambda: self.error("hold", trip=trip, seats=["none"]).kind == "refused")
        self.settled("get_trip", trip=trip)

    def __getattr__(self, op):
        return lambda **fields: self.start(op, **fields).result()

    def child(self, kind):
        return Handle(self._driver, kind, **self._context)

    def open(self, kind, **fields):
        child = self.child(kind)
        child.opened = child.start("open", **fields).result()
        child.is_open = True
        self._children.append(child)
        return child

    def close(self):
        for child in self._children:
            child.close()
        if self.is_open:
            self.start("drop" if self._prefix == "guard_" else "close").result()
