"""An event loop in a background thread, on which `Client` runs an `AsyncClient`."""

import asyncio
import os
import selectors
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from typing import Any, TypeVar

from seatgrid._failure import lost, to_error

T = TypeVar("T")


def _new_loop() -> asyncio.AbstractEventLoop:
    # A forked child shares an epoll instance with its parent, and could unregister its sockets.
    selector = getattr(selectors, "PollSelector", selectors.SelectSelector)
    return asyncio.SelectorEventLoop(selector())


class LoopThread:
    def __init__(self) -> None:
        self.pid = os.getpid()
        self._loop = _new_loop()
        self._stop = asyncio.Event()
        self._is_stopped = False
        # Keeps a call from being scheduled after the loop's last iteration.
        self._lock = threading.Lock()
        self._thread = threading.Thread(target=self._run, name="seatgrid", daemon=True)
        self._thread.start()

    @property
    def is_running(self) -> bool:
        return not self._is_stopped and self.pid == os.getpid()

    def submit(self, coroutine: Coroutine[Any, Any, T]) -> Future[T]:
        if self.pid != os.getpid():
            coroutine.close()
            raise RuntimeError("a guard, watch or consumer cannot be used after a fork")
        with self._lock:
            if self._is_stopped:
                coroutine.close()
                raise to_error(lost("the client is closed", sent=False))
            return asyncio.run_coroutine_threadsafe(coroutine, self._loop)

    def run(self, coroutine: Coroutine[Any, Any, T]) -> T:
        if threading.current_thread() is self._thread:
            coroutine.close()
            raise RuntimeError("a future's callback must not make blocking calls; use submit")
        future = self.submit(coroutine)
        try:
            return future.result()
        except BaseException:
            # For KeyboardInterrupt and other exceptions from signal handlers.
            future.cancel()
            raise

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

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._serve())

    async def _serve(self) -> None:
        await self._stop.wait()
        # The client is closed, so calls in other threads are about to get their errors.
        if tasks := asyncio.all_tasks() - {asyncio.current_task()}:
            await asyncio.wait(tasks, timeout=1)
