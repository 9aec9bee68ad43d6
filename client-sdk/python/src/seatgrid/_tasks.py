"""Building blocks for background tasks."""

import asyncio
import random
from collections.abc import Coroutine
from contextvars import Context
from typing import Any, TypeVar

T = TypeVar("T")

BACKOFF_BASE = 0.01
BACKOFF_CAP = 0.25


def backoff(failures: int) -> float:
    """Exponential backoff with full jitter, so that calls do not retry in step."""
    return random.uniform(0, min(BACKOFF_BASE * (1 << min(failures, 10)), BACKOFF_CAP))


def ignore_result(future: asyncio.Future[Any]) -> None:
    """A done callback that keeps asyncio from logging an exception that is no longer of use."""
    if not future.cancelled():
        future.exception()


def wake(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


async def wait_until(task: asyncio.Task[Any], deadline: float) -> None:
    """Waits for a task's end or a deadline. Cancelling the wait does not cancel the task."""
    waiter: asyncio.Future[None] = task.get_loop().create_future()
    # Even a cancelled timer keeps its context, and the caller's could refer to the client.
    timer = task.get_loop().call_at(deadline, wake, waiter, context=Context())
    task.add_done_callback(lambda _: wake(waiter), context=Context())
    try:
        await waiter
    finally:
        timer.cancel()


async def race(*coroutines: Coroutine[Any, Any, T], timeout: float | None = None) -> T:
    """Runs each coroutine in its own task, returns the first result and cancels the others.

    grpclib must not run in the application's task. It interrupts a call by cancelling its task and
    then raises another exception, which could swallow a cancellation of the caller.
    """
    tasks = [asyncio.create_task(coroutine) for coroutine in coroutines]
    try:
        await asyncio.wait(tasks, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
        for task in tasks:
            if task.done():
                return task.result()
        raise TimeoutError
    finally:
        for task in tasks:
            task.cancel()
            task.add_done_callback(ignore_result)
