"""An event loop in a background thread, on which `Client` runs an `AsyncClient`."""

import asyncio
import contextlib
import os
import selectors
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from contextvars import Context, copy_context
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from seatgrid._failure import closed

T = TypeVar("T")


def _new_loop() -> asyncio.AbstractEventLoop:
    # A forked child shares an epoll instance with its parent, and could unregister its sockets.
    selector = getattr(selectors, "PollSelector", selectors.SelectSelector)
    return asyncio.SelectorEventLoop(selector())


@dataclass(slots=True)
class _Call(Generic[T]):
    coroutine: Coroutine[Any, Any, T]
    on_done: Callable[[asyncio.Task[T]], None]
    #: The calling thread's context variables, which include its trace.
    context: Context = field(default_factory=copy_context)
    task: asyncio.Task[T] = field(init=False)


class LoopThread:
    def __init__(self) -> None:
        self.pid = os.getpid()
        self._loop = _new_loop()
        self._stop = asyncio.Event()
        self._is_stopped = False
        self._calls: list[_Call[Any]] = []
        # Keeps a call from being scheduled after the loop's last iteration.
        self._lock = threading.Lock()
        self._thread = threading.Thread(target=self._run, name="seatgrid", daemon=True)
        self._thread.start()

    @property
    def is_running(self) -> bool:
        return not self._is_stopped and self.pid == os.getpid()

    def submit(self, coroutine: Coroutine[Any, Any, T]) -> Future[T]:
        future: Future[T] = Future()
        future.set_running_or_notify_cancel()

        def finish(task: asyncio.Task[T]) -> None:
            try:
                result = task.result()
            except BaseException as error:
                future.set_exception(error)
            else:
                future.set_result(result)

        self._enqueue(_Call(coroutine, finish))
        return future

    def run(self, coroutine: Coroutine[Any, Any, T]) -> T:
        if threading.get_ident() == self._thread.ident:
            coroutine.close()
            raise RuntimeError("a future's callback must not make blocking calls; use submit")
        # A bare lock is much cheaper to wait for than a future.
        pending = threading.Lock()
        pending.acquire()
        call = _Call(coroutine, lambda _: pending.release())
        self._enqueue(call)
        try:
            pending.acquire()
        except BaseException:
            # KeyboardInterrupt, or another exception from a signal handler.
            with contextlib.suppress(RuntimeError):
                self._loop.call_soon_threadsafe(lambda: call.task.cancel())
            raise
        return call.task.result()

    def call(self, function: Callable[[], T]) -> T:
        async def on_loop() -> T:
            return function()

        return self.run(on_loop())

    def stop(self) -> None:
        with self._lock:
            if not self._is_stopped:
                self._is_stopped = True
                self._loop.call_soon_threadsafe(self._stop.set)
        self._thread.join()

    def _enqueue(self, call: _Call[Any]) -> None:
        if self.pid != os.getpid():
            call.coroutine.close()
            raise RuntimeError("a guard, watch or consumer cannot be used after a fork")
        with self._lock:
            if self._is_stopped:
                call.coroutine.close()
                raise closed()
            self._calls.append(call)
            if len(self._calls) == 1:
                # One wake-up serves all calls that arrive until the loop runs.
                self._loop.call_soon_threadsafe(self._start_calls)

    def _start_calls(self) -> None:
        with self._lock:
            calls, self._calls = self._calls, []
        for call in calls:
            call.task = self._loop.create_task(call.coroutine, context=call.context)
            call.task.add_done_callback(call.on_done)

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._serve())

    async def _serve(self) -> None:
        await self._stop.wait()
        # The client is closed, so calls in other threads are about to get their errors.
        if tasks := asyncio.all_tasks() - {asyncio.current_task()}:
            await asyncio.wait(tasks, timeout=1)
