"""Runs the application's handlers outside the library's loop.

The code around a handler is written once, as a coroutine. For an `async` handler, it runs in the
application's loop. For a plain function it never suspends, so a thread runs it without a loop.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import inspect
import traceback
import types
from collections.abc import Awaitable, Callable, Coroutine, Generator
from concurrent.futures import Future
from typing import Any, TypeVar

from . import _django
from ._errors import invalid
from ._records import clip
from ._runtime import runtime

T = TypeVar("T")


class Handler:
    """A function of the application, and the event loop in which its worker was started, if any."""

    def __init__(self, function: Callable[..., object], loop: asyncio.AbstractEventLoop | None) -> None:
        if not callable(function):
            raise invalid(f"the handler is {function!r}; pass a function")
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise invalid("the handler is a generator, whose code would never run; remove its yield")
        self.function = function
        self._loop = loop
        self.is_async = inspect.iscoroutinefunction(function)
        if self.is_async:
            self.require_loop()
        self.context = contextvars.copy_context() if self.is_async else contextvars.Context()
        """Each call gets a copy. As elsewhere in Python, a coroutine inherits variables and a thread none."""
        self._lifetime: asyncio.Future[None] | None = loop.create_future() if loop else None
        self._sentinel: asyncio.Task[None] | None = None

    def watch_loop(self) -> None:
        """`asyncio.run` cancels all tasks when it ends. This one tells that apart from a failing handler."""
        if self._loop and self._lifetime:
            self._sentinel = self._loop.create_task(_await(self._lifetime))

    def require_loop(self) -> asyncio.AbstractEventLoop:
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
        if self._sentinel:
            self.call_in_loop(self._sentinel.cancel)

    def end_loop(self, error: SystemExit) -> None:
        """Raises the error in the application's loop, after the current handler has returned."""

        def leave() -> None:
            raise error

        self.call_in_loop(leave)

    def call_in_loop(self, callback: Callable[[], object]) -> None:
        if self._loop:
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                self._loop.call_soon_threadsafe(callback)


class Run:
    """One visit to the handler's thread or loop. It ends only when the handler does, even if interrupted."""

    def __init__(self, handler: Handler) -> None:
        self._handler = handler
        self.context = handler.context.copy()
        """The function must be called in this context, and each further call needs a new one."""
        # The next two fields belong to the application's loop.
        self._task: asyncio.Task[Any] | None = None
        self._is_cancelled = False

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Future[None]:
        """Starts a coroutine that calls the function. It must check `has_lost_loop` first."""
        if not self._handler.is_async or self._handler.has_lost_loop:
            return asyncio.wrap_future(runtime.in_thread(lambda: _run_without_loop(work)))
        return asyncio.wrap_future(self._start_task(work))

    def _start_task(self, work: Coroutine[Any, Any, T]) -> Future[T]:
        loop = self._handler.require_loop()
        if _django.uses_databases():
            work = _after_database_check(work)
        return self._handler.context.copy().run(asyncio.run_coroutine_threadsafe, work, loop)

    def resolve(self, result: Any) -> Awaitable[object]:
        """Awaits the result of the function if necessary."""
        return self._drive(result) if self._handler.is_async else self._resolve_in_thread(result)

    async def _resolve_in_thread(self, result: object) -> object:
        return self.await_from_thread(result) if inspect.isawaitable(result) else result

    def await_from_thread(self, result: Awaitable[T]) -> T:
        """A plain function, such as a lambda, can return a coroutine too."""
        self.context = self.context.copy()  # This thread may still be inside the original.
        return self._start_task(_await(self._drive(result))).result()

    def interrupt(self) -> None:
        """Cancels the handler's coroutine. A thread cannot be stopped."""
        self._handler.call_in_loop(self._cancel)

    def _cancel(self) -> None:
        self._is_cancelled = True
        if self._task:
            self._task.cancel()

    @types.coroutine
    def _drive(self, awaitable: Awaitable[T]) -> Generator[Any, Any, T]:
        """Awaits in `context`. A task would do that too, but costs more than most handlers."""
        steps: Any = awaitable if type(awaitable) is types.CoroutineType else _await(awaitable)
        resume, value = steps.send, None
        try:
            while True:
                awaited = self.context.run(resume, value)
                # The handler can be cancelled only while it waits, because `_cancel` runs in the same loop.
                if self._task is None:
                    self._task = asyncio.current_task()
                    if self._is_cancelled:
                        self._cancel()
                try:
                    resume, value = steps.send, (yield awaited)
                except BaseException as error:
                    resume, value = steps.throw, error
        except StopIteration as end:
            result: T = end.value
        finally:
            self._task = None
        if self._is_cancelled:
            raise asyncio.CancelledError  # The handler may have returned early.
        return result


async def _await(awaitable: Awaitable[T]) -> T:
    return await awaitable


async def _after_database_check(work: Coroutine[Any, Any, T]) -> T:
    with contextlib.closing(work):
        await _django.close_broken_shared_connections()
        return await work


def _run_without_loop(work: Coroutine[Any, Any, None]) -> None:
    if _django.uses_databases():
        _django.close_broken_connections()
    try:
        with contextlib.suppress(StopIteration):
            work.send(None)
    finally:
        if _django.uses_databases():
            _django.close_old_connections()


def describe(error: BaseException) -> str:
    """Returns the type and message of a handler's error, even if its `__str__` fails."""
    return clip("".join(traceback.format_exception_only(error)).strip(), 1000)
