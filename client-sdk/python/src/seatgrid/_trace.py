"""Finds the W3C trace context of a call."""

import asyncio
import re
import sys
from collections.abc import Coroutine, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from seatgrid._arguments import check
from seatgrid._deadline import call_deadline

_TRACEPARENT = re.compile(
    r"(?!ff|00.{54})[0-9a-f]{2}-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})(-.*)?"
)
_SAMPLED = 1

_explicit: ContextVar[str | None] = ContextVar("seatgrid_traceparent", default=None)


@contextmanager
def trace_context(traceparent: str | None) -> Iterator[None]:
    """Makes the calls of this thread or task part of a trace, instead of OpenTelemetry's.

    The value usually comes from a request header, so an invalid one is ignored, as W3C specifies.
    """
    check("traceparent", traceparent, str | None)
    parts = _TRACEPARENT.fullmatch((traceparent or "").strip())
    token = _explicit.set(_format(*(int(it, 16) for it in parts.groups()[:3])) if parts else "")
    try:
        yield
    finally:
        _explicit.reset(token)


def current_traceparent() -> str:
    """Empty unless the call belongs to a sampled trace."""
    if (explicit := _explicit.get()) is not None:
        return explicit
    # A program that has not imported OpenTelemetry has no spans.
    current_span = getattr(sys.modules.get("opentelemetry.trace"), "get_current_span", None)
    if current_span is None:
        return ""
    span = current_span().get_span_context()
    return _format(span.trace_id, span.span_id, span.trace_flags)


def start_untraced(coroutine: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
    """Starts a task that outlives the caller's span and deadline."""
    with trace_context(None), call_deadline(None):
        return asyncio.create_task(coroutine)


def _format(trace_id: int, span_id: int, flags: int) -> str:
    return f"00-{trace_id:032x}-{span_id:016x}-{flags:02x}" if flags & _SAMPLED else ""
