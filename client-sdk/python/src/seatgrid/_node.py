"""One address of the cluster: its connections and its health."""

import asyncio
import math
from collections.abc import Coroutine
from contextvars import Context
from typing import Any

from seatgrid._connection import Connections
from seatgrid._enums import Code
from seatgrid._failure import AttemptError, failed
from seatgrid._options import Options
from seatgrid._pipeline import Pipeline
from seatgrid._transport import Address, Dialer

_BREAKER_THRESHOLD = 5


class Node:
    """The pipeline has its own connection, so that a large read cannot delay holds."""

    def __init__(self, address: Address, dialer: Dialer, options: Options) -> None:
        self.address, self.dialer = address, dialer
        self.connections = Connections(address, dialer, options)
        #: Whether it has answered as a part of this cluster.
        self.has_answered = False
        #: Failed or silent attempts since its last answer.
        self.failures = 0
        #: Whether the address leads to several nodes, like that of a load balancer.
        self.is_shared = False
        #: Why it gets no calls, while the address leads to another cluster or to a node that is
        #: too old. Otherwise empty.
        self.foreign_reason = ""
        self.probed_at = -math.inf
        self._options = options
        self._pipeline: Pipeline | None = None
        self._tasks: set[asyncio.Task[None]] = set()

    @property
    def is_breaker_open(self) -> bool:
        return self.failures >= _BREAKER_THRESHOLD

    def note_answer(self) -> None:
        self.has_answered, self.failures = True, 0

    def exclude(self, reason: str) -> None:
        """Stops all calls to an address that leads to another cluster, or an old release."""
        self.foreign_reason = reason
        self.has_answered = False
        if self._pipeline is not None:
            self._pipeline.reject_waiting(self._foreign_failure())
        self.retire_pipeline()
        # A new connection can lead to the right cluster again.
        self.connections.retire_if_unproven(math.inf)

    def check_cluster(self) -> None:
        """Raises if the address must not get a call."""
        if self.foreign_reason:
            raise self._foreign_failure()

    def _foreign_failure(self) -> AttemptError:
        return failed(Code.UNAVAILABLE, self.foreign_reason, sent=False)

    def retire_pipeline(self) -> None:
        if self._pipeline is not None:
            self._pipeline.retire()

    def pipeline(self) -> Pipeline:
        """The pipeline for the next attempt. It replaces one that has ended or was silent."""
        pipeline = self._pipeline
        if pipeline is None or pipeline.connection.is_retired or pipeline.connection.is_suspect:
            self.retire_pipeline()
            pipeline = self._pipeline = Pipeline(self.connections.open(), self._options, self.start)
        return pipeline

    def start(self, coroutine: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Starts a task that `close` cancels."""
        # The caller's context could refer to the client, which would then never be collected.
        task = asyncio.create_task(coroutine, context=Context())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard, context=Context())
        return task

    def close(self) -> None:
        for task in self._tasks:
            task.cancel()
        self.connections.close()
