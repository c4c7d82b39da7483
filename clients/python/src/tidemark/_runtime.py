"""The threads of the library.

All protocol state belongs to one event loop in a background thread, which never runs the application's code.
Both interfaces submit coroutines to that loop, and differ only in how they wait for the results.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sys
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from concurrent.futures import Future
from typing import Any, Generic, TypeVar

from ._errors import ForkError, log
from ._process import Process

T = TypeVar("T")


class Runtime:
    """Finds the state of the current process. A forked child gets its own, and never runs its parent's."""

    def __init__(self) -> None:
        self._process = Process()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(
                before=lambda: self.process.before_fork(),
                after_in_parent=lambda: self._process.after_fork(),
                after_in_child=lambda: setattr(self._process, "may_be_inherited", True),
            )

    @property
    def process(self) -> Process:
        # Some hosts fork without calling Python's hooks, so only the process ID is reliable.
        if (process := self._process).pid != os.getpid():
            process = self._process = process.successor()
        return process

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        return self.process.loop

    def submit(self, work: Coroutine[Any, Any, T], limit: float | None = None) -> Future[T]:
        """Runs a coroutine in the library's loop. It fails with UnavailableError after `limit` seconds."""
        return self.process.submit(work, limit)

    def in_thread(self, function: Callable[[], T]) -> Future[T]:
        """Runs a blocking function of the application at once."""
        return self.process.application_pool.run(function)

    def require_own(self, owner: Process | None, subject: str) -> None:
        """Refuses an object whose work goes on in the parent of this process."""
        if owner is not None and owner is not self.process:
            raise ForkError(
                "INVALID_REQUEST",
                f"the {subject} was started before this process was forked, and belongs to its parent; "
                f"start another {subject} after the fork",
            )


runtime = Runtime()


def _may_log_here(line: logging.LogRecord) -> bool:
    process = runtime.process
    return not (process.is_in_loop and process.log_relay.take(line))


log.filters.insert(0, _may_log_here)  # The application's own filters must see each line only once.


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
        self._owner = runtime.process

    async def next(self) -> T | None:
        runtime.require_own(self._owner, "reader")
        async with self._turn:
            return await anext(self._generator, None)

    def close(self) -> None:
        """Does not wait, because the garbage collector can call it in any thread."""
        if self._owner is runtime.process and not sys.is_finalizing():
            runtime.submit(self._close())

    async def _close(self) -> None:
        async with self._turn:
            await self._generator.aclose()
