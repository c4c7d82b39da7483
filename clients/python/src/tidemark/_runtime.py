"""The threads of the library.

All protocol state belongs to one event loop in a background thread, which never runs the application's code.
Both interfaces submit coroutines to that loop, and differ only in how they wait for the results.
"""

from __future__ import annotations

import asyncio
import os
import queue
import sys
import threading
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from concurrent.futures import Future
from typing import Any, Generic, TypeVar

from ._errors import ForkError

T = TypeVar("T")


class Runtime:
    """The loop and a pool of threads. Both start on first use, so an unused library survives a fork."""

    def __init__(self) -> None:
        self.is_forked = False
        self._lock = threading.RLock()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._work: queue.SimpleQueue[Callable[[], None]] = queue.SimpleQueue()
        self._idle_threads = threading.Semaphore(0)
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._after_fork)

    def _after_fork(self) -> None:
        self.is_forked = self._loop is not None
        self._lock = threading.RLock()

    def check_process(self) -> None:
        if self.is_forked:
            raise ForkError(
                "INVALID_REQUEST",
                "the parent process has called a broker before it forked, and gRPC does not survive that; "
                "make the first call after the fork, or use the start method 'spawn'",
            )

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        self.check_process()
        with self._lock:
            if self._loop is None:
                loop = asyncio.SelectorEventLoop()
                threading.Thread(target=loop.run_forever, name="tidemark", daemon=True).start()
                self._loop = loop
            return self._loop

    def submit(self, work: Coroutine[Any, Any, T]) -> Future[T]:
        """Runs a coroutine in the library's loop. Any thread may call this."""
        if self.is_forked:
            work.close()
        return asyncio.run_coroutine_threadsafe(work, self.loop)

    def in_thread(self, function: Callable[[], T]) -> Future[T]:
        """Runs a function at once. The threads are daemons, so a stuck handler cannot prevent the exit."""
        future: Future[T] = Future()
        future.set_running_or_notify_cancel()

        def run() -> None:
            try:
                future.set_result(function())
            except BaseException as error:
                future.set_exception(error)

        if not self._idle_threads.acquire(blocking=False):
            threading.Thread(target=self._serve, name="tidemark-pool", daemon=True).start()
        self._work.put(run)
        return future

    def _serve(self) -> None:
        while True:
            self._work.get()()
            self._idle_threads.release()


runtime = Runtime()


async def first_of(*awaitables: Awaitable[object], timeout: float | None = None) -> bool:
    """Waits until one has ended, or returns False after the timeout. Cancels coroutines, but not futures."""
    futures = [asyncio.ensure_future(each) for each in awaitables]
    try:
        done, _ = await asyncio.wait(futures, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
        return bool(done)
    finally:
        for future, given in zip(futures, awaitables, strict=True):
            if future is not given:
                future.cancel()


class Changes:
    """Lets tasks wait for a condition on state that other tasks of the loop change."""

    def __init__(self) -> None:
        self._event = asyncio.Event()

    def notify(self) -> None:
        self._event.set()
        self._event.clear()

    async def until(self, condition: Callable[[], object]) -> None:
        while not condition():
            await self._event.wait()


class Cursor(Generic[T]):
    """Lets another thread step through a generator that runs in the library's loop."""

    def __init__(self, generator: AsyncGenerator[T, None]) -> None:
        self._generator = generator
        self._turn = asyncio.Lock()

    async def next(self) -> T | None:
        async with self._turn:
            return await anext(self._generator, None)

    def close(self) -> None:
        """Does not wait, because the garbage collector can call it in any thread."""
        if not runtime.is_forked and not sys.is_finalizing():
            runtime.submit(self._close())

    async def _close(self) -> None:
        async with self._turn:
            await self._generator.aclose()
