"""Runs the application's handlers outside the library's loop.

The code around a handler is written once, as a coroutine. For an `async` handler, it runs in the
application's loop. For a plain function it never suspends, so a thread runs it without a loop.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import traceback
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, TypeVar

from ._errors import invalid
from ._records import clip
from ._runtime import runtime

T = TypeVar("T")


class Handler:
    """A function of the application, and the event loop in which its worker was started, if any."""

    def __init__(self, function: Callable[..., object], loop: asyncio.AbstractEventLoop | None) -> None:
        if not callable(function):
            raise invalid(f"the handler is {function!r}; pass a function")
        self.function = function
        self._loop = loop
        self.is_async = inspect.iscoroutinefunction(function)
        if self.is_async:
            self._require_loop()
        # `asyncio.run` cancels all tasks when it ends. This one tells that apart from a failing handler.
        self._lifetime: asyncio.Future[None] | None = loop.create_future() if loop else None
        self._sentinel = loop.create_task(_await(self._lifetime)) if loop and self._lifetime else None

    def _require_loop(self) -> asyncio.AbstractEventLoop:
        if self._loop is None:
            raise invalid("the handler is async, but the client is not; use tidemark.aio.connect")
        return self._loop

    @property
    def has_lost_loop(self) -> bool:
        """Whether the application's loop is ending, so that a failure is not the handler's fault."""
        if self._loop is None or self._lifetime is None:
            return False
        return self._lifetime.cancelled() or self._loop.is_closed()

    def release(self) -> None:
        if self._loop and self._sentinel and not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._sentinel.cancel)

    async def resolve(self, result: object) -> object:
        """Awaits the result of the function if necessary. A lambda can return a coroutine, too."""
        if not inspect.isawaitable(result):
            return result
        if self.is_async:
            return await result
        return asyncio.run_coroutine_threadsafe(_await(result), self._require_loop()).result()

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Future[None]:
        """Starts a coroutine that calls the function. It must check `has_lost_loop` first."""
        if not self.is_async or self.has_lost_loop:
            return asyncio.wrap_future(runtime.in_thread(lambda: _run_without_loop(work)))
        return asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._require_loop()))

    def interrupt(self, running: asyncio.Future[None]) -> None:
        """Cancels an `async` handler. A thread cannot be stopped, so its future stays pending."""
        if self.is_async:
            running.cancel()


async def _await(awaitable: Awaitable[T]) -> T:
    return await awaitable


def _run_without_loop(work: Coroutine[Any, Any, None]) -> None:
    with contextlib.suppress(StopIteration):
        work.send(None)


def describe(error: BaseException) -> str:
    """Returns the type and message of a handler's error, even if its `__str__` fails."""
    return clip("".join(traceback.format_exception_only(error)).strip(), 1000)
