"""An event loop in a background thread, on which `Client` runs an `AsyncClient`."""

import asyncio
import contextlib
import os
import select
import selectors
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from contextvars import Context, copy_context
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Generic, NoReturn, TypeVar

from seatgrid._failure import closed
from seatgrid._native import in_this_thread, native_lock, original, start_thread

T = TypeVar("T")


class _Loop(asyncio.SelectorEventLoop):
    """Blocks only in the operating system's calls, also under gevent."""

    def __init__(self) -> None:
        super().__init__(_new_selector())

    async def getaddrinfo(self, host: object, port: object, **options: int) -> list[Any]:
        # Under gevent, the default executor's threads would be greenlets that never run.
        found: asyncio.Future[list[Any]] = self.create_future()

        def finish(set_outcome: Callable[[Any], None], outcome: object) -> None:
            if not found.done():
                set_outcome(outcome)

        def look_up() -> None:
            try:
                addresses = original("socket", "getaddrinfo")(host, port, **options)
                callback = partial(finish, found.set_result, addresses)
            except Exception as error:
                callback = partial(finish, found.set_exception, error)
            # The loop may have closed meanwhile.
            with contextlib.suppress(RuntimeError):
                self.call_soon_threadsafe(callback)

        start_thread("seatgrid-resolver", look_up)
        return await found


def _new_selector() -> selectors.BaseSelector:
    if not hasattr(select, "poll"):
        return selectors.SelectSelector()

    # A forked child shares an epoll instance with its parent, and could unregister its sockets.
    class Selector(selectors.PollSelector):
        _selector_cls = original("select", "poll")

    return Selector()


@dataclass(slots=True)
class _Call(Generic[T]):
    coroutine: Coroutine[Any, Any, T]
    #: The calling thread's context variables, which include its trace.
    context: Context = field(default_factory=copy_context)
    on_done: Callable[[], None] = field(init=False)
    task: asyncio.Task[T] = field(init=False)

    def finish(self, _: object) -> None:
        # The callback can refer to this call, and a cycle would delay freeing the result.
        on_done = self.on_done
        del self.on_done
        on_done()


def _fail_closed(coroutine: Coroutine[Any, Any, Any]) -> NoReturn:
    """Raises the error that the closed `AsyncClient` has for a call.

    Only it knows whether an earlier call of the same command may have run. It fails before its
    first `await`, so that needs no event loop.
    """
    with contextlib.closing(coroutine), contextlib.suppress(StopIteration, RuntimeError):
        coroutine.send(None)
    raise closed()


class LoopThread:
    def __init__(self) -> None:
        self.pid = os.getpid()
        self._loop = _Loop()
        self._stop = asyncio.Event()
        self._is_stopped = False
        self._calls: list[_Call[Any]] = []
        #: Keeps the task of `stop_after` alive.
        self._last: asyncio.Task[None] | None = None
        # Keeps a call from being scheduled after the loop's last iteration.
        self._lock = native_lock()
        self._join = start_thread("seatgrid", self._run)

    @property
    def is_running(self) -> bool:
        return not self._is_stopped and self.pid == os.getpid()

    def submit(self, coroutine: Coroutine[Any, Any, T]) -> Future[T]:
        future: Future[T] = Future()
        future.set_running_or_notify_cancel()

        def finish() -> None:
            try:
                result = call.task.result()
            except BaseException as error:
                future.set_exception(error)
            else:
                future.set_result(result)

        call = _Call(coroutine)
        self._enqueue(call, finish)
        return future

    def run(self, coroutine: Coroutine[Any, Any, T]) -> T:
        if asyncio._get_running_loop() is self._loop:
            coroutine.close()
            raise RuntimeError("a future's callback must not make blocking calls; use submit")
        # A bare lock is much cheaper to wait for than a future.
        pending = threading.Lock()
        pending.acquire()
        call = _Call(coroutine)
        self._enqueue(call, pending.release)
        try:
            pending.acquire()
        except BaseException:
            # KeyboardInterrupt, a gevent timeout, or an exception from a signal handler.
            with contextlib.suppress(RuntimeError):
                self._loop.call_soon_threadsafe(lambda: call.task.cancel())
            raise
        return call.task.result()

    def call(self, function: Callable[[], T]) -> T:
        async def on_loop() -> T:
            return function()

        return self.run(on_loop())

    def stop(self) -> None:
        self._request_stop()
        self._join()

    def stop_after(self, last: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Takes no lock and does not wait, so the garbage collector can call it in any thread."""

        def start() -> None:
            self._last = self._loop.create_task(last())
            self._last.add_done_callback(lambda _: self._request_stop())

        self._loop.call_soon_threadsafe(start)

    def _request_stop(self) -> None:
        with self._lock:
            if not self._is_stopped:
                self._is_stopped = True
                self._loop.call_soon_threadsafe(self._stop.set)

    def _enqueue(self, call: _Call[Any], on_done: Callable[[], None]) -> None:
        if self.pid != os.getpid():
            call.coroutine.close()
            raise RuntimeError("a guard, watch or consumer cannot be used after a fork")
        with self._lock:
            if not self._is_stopped:
                call.on_done = in_this_thread(on_done)
                self._calls.append(call)
                if len(self._calls) == 1:
                    # One wake-up serves all calls that arrive until the loop runs.
                    self._loop.call_soon_threadsafe(self._start_calls)
                return
        _fail_closed(call.coroutine)

    def _start_calls(self) -> None:
        with self._lock:
            calls, self._calls = self._calls, []
        for call in calls:
            call.task = self._loop.create_task(call.coroutine, context=call.context)
            call.task.add_done_callback(call.finish)

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._serve())

    async def _serve(self) -> None:
        await self._stop.wait()
        # The client is closed, so calls in other threads are about to get their errors.
        if tasks := asyncio.all_tasks() - {asyncio.current_task()}:
            await asyncio.wait(tasks, timeout=1)
