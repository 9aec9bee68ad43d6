"""One run of an RPC's case."""

from collections import Counter
from collections.abc import Iterable
from types import SimpleNamespace
from typing import Self

from harness.driver import Call, Handle
from harness.observer import Observer, new_id
from harness.rpc_cases import Case
from harness.steps import Effect, Step


class Trial:
    """Has its own trip, and closes its client at the end."""

    def __init__(self, case: Case, client: Handle, observer: Observer) -> None:
        self.case, self._client, self._observer = case, client, observer
        self.trip = f"trip-{new_id()}"
        self._shard = client.shard_of(trip=self.trip).shard
        self.request = case.request(self.trip)
        if "group" in self.request:
            self.request["shard"] = self._shard

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._client.close()

    def run_steps(self, steps: Iterable[Step]) -> None:
        for step in steps:
            step(self._observer, self.trip)

    def observe(self) -> Effect:
        return self.case.observe(self._observer, self.trip, self._shard)

    def start(self, **options: object) -> Call:
        return self._client.start(self.case.op, **self.request, **options)

    def assert_succeeded(self, outcome: SimpleNamespace) -> None:
        assert not outcome.failed, outcome
        found = {name: getattr(outcome, name) for name in self.case.result}
        assert found == self.case.result, outcome

    def assert_agrees(self, error: SimpleNamespace, effect: list[str]) -> None:
        """A call that has failed ran at most once, and only if its outcome was unknown."""
        if error.kind == "unknown":
            assert Counter(effect) <= Counter(self.case.effect), f"it ran twice: {effect}"
        else:
            assert not effect, f"the call failed with {error.code}, and then it ran: {effect}"
