"""Turns Ctrl-C and SIGTERM into a clean shutdown. Python allows that only in the main thread.

The process belongs to the application. So a handler is installed only for the length of a block, never in
place of one that could not be restored, and is removed in a forked child.

The kernel can deliver a signal to any thread, and often picks one that is just starting another thread.
Python then only notes the signal, and does not wake the main thread. So that thread must not sleep for long.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import threading
from collections.abc import Callable, Iterator
from concurrent import futures
from types import FrameType
from typing import Any, TypeVar

from ._hosts import has_native_handler
from ._runtime import runtime
from ._session import Session, open_sessions

T = TypeVar("T")

WAKE_SECONDS = 0.2
EXIT_CODE = 128 + signal.SIGTERM


def _is_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


def result_of(future: futures.Future[T]) -> T:
    """Like `future.result()`, but lets signal handlers run, and keeps no lock if one of them raises."""
    if _is_main_thread():
        ended = threading.Lock()
        ended.acquire()
        future.add_done_callback(lambda _: ended.release())
        while not ended.acquire(timeout=WAKE_SECONDS):
            pass
    return future.result()


@contextlib.contextmanager
def waking_loop() -> Iterator[None]:
    """Lets signal handlers run while the application's event loop is idle."""
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle

    def wake() -> None:
        nonlocal timer
        timer = loop.call_later(WAKE_SECONDS, wake)

    timer = loop.call_later(WAKE_SECONDS, wake)
    try:
        yield
    finally:
        timer.cancel()


class _Handler:
    """One of the library's handlers. They can be removed in any order, because tasks interleave."""

    def __init__(self, number: signal.Signals, react: Callable[[], object]) -> None:
        self.number = number
        self.previous: Any = signal.getsignal(number)
        self.has_fired = False
        self._react = react
        self._pid = os.getpid()

    def __call__(self, _number: int, frame: FrameType | None) -> None:
        if self._pid == os.getpid() and self in _installed:
            self.has_fired = True
            self._react()
        elif callable(self.previous):
            self.previous(self.number, frame)
        elif self._pid != os.getpid() or self._is_current():
            signal.signal(self.number, self.previous)
            signal.raise_signal(self.number)

    def _is_current(self) -> bool:
        return signal.getsignal(self.number) is self

    def __enter__(self) -> _Handler:
        is_available = self.previous != signal.SIG_IGN and not has_native_handler(self.number)
        if is_available and _is_main_thread():
            _installed.append(self)
            signal.signal(self.number, self)
        return self

    def __exit__(self, *_: object) -> None:
        if self not in _installed:
            return
        if self._is_current() and _is_main_thread():
            signal.signal(self.number, self.previous)
        _installed.remove(self)
        for later in _installed:
            if later.previous is self:
                later.previous = self.previous


_installed: list[_Handler] = []


def _instead_of_default(react: Callable[[], object]) -> contextlib.AbstractContextManager[object]:
    """The default action of SIGTERM would end the process without leaving its `with` blocks."""
    is_default = signal.getsignal(signal.SIGTERM) == signal.SIG_DFL
    return _Handler(signal.SIGTERM, react) if is_default else contextlib.nullcontext()


def exit_on_sigterm() -> contextlib.AbstractContextManager[object]:
    """Raises SystemExit in the main thread. The end of the client's block then waits for the handlers."""

    def leave() -> None:
        raise SystemExit(EXIT_CODE)

    return _instead_of_default(leave)


@contextlib.contextmanager
def exit_loop_on_sigterm() -> Iterator[None]:
    """Stops all workers before it raises SystemExit, because the end of a loop cancels its handlers."""
    loop = asyncio.get_running_loop()
    is_exit_due = False

    def leave() -> None:
        nonlocal is_exit_due
        if is_exit_due:
            is_exit_due = False
            raise SystemExit(EXIT_CODE)

    async def leave_after(sessions: list[Session]) -> None:
        await asyncio.gather(*(session.finish_workers() for session in sessions))
        with contextlib.suppress(RuntimeError):  # The loop is closed.
            loop.call_soon_threadsafe(leave)

    def stop() -> None:
        nonlocal is_exit_due
        is_repeated, is_exit_due = is_exit_due, True
        sessions = [session for session in open_sessions() if session.workers]
        for session in sessions:
            session.stop_workers(0 if is_repeated else None)
        if is_repeated or not sessions:
            leave()
        runtime.submit(leave_after(sessions))

    with _instead_of_default(stop), waking_loop():
        try:
            yield
        finally:
            leave()  # The block may have ended first, for example because it waits for a worker.


@contextlib.contextmanager
def stop_workers_on_signals(session: Session) -> Iterator[None]:
    """The first signal lets the running handlers finish, and the second one abandons them.

    The application's own handler gets the signal afterwards, so that a server around the workers stops too.
    """

    def stop() -> None:
        for each, has_signal in list(_running.items()):
            each.stop_workers(0 if has_signal else None)
            _running[each] = True

    _running[session] = False
    try:
        with _Handler(signal.SIGINT, stop) as interrupt, _Handler(signal.SIGTERM, stop) as terminate:
            yield
    finally:
        _running.pop(session, None)
    for handler in (interrupt, terminate):
        if handler.has_fired and _belongs_to_application(handler.previous):
            handler.previous(handler.number, None)


_running: dict[Session, bool] = {}
"""The sessions within `run`, and whether each has had a signal. Only the latest handler receives one."""


def _belongs_to_application(handler: Any) -> bool:
    """The handlers of Python and of `asyncio.run` would only turn a clean end into a KeyboardInterrupt."""
    module = getattr(getattr(handler, "func", handler), "__module__", None)
    return callable(handler) and module not in (__name__, "_signal", "asyncio.runners")


_forking = threading.local()


def _before_fork() -> None:
    # A child loses a signal that reaches our handler before that handler is removed.
    numbers = {handler.number for handler in _installed}
    _forking.blocked = numbers and numbers - signal.pthread_sigmask(signal.SIG_BLOCK, numbers)


def _after_fork() -> None:
    if blocked := getattr(_forking, "blocked", None):
        signal.pthread_sigmask(signal.SIG_UNBLOCK, blocked)


def _after_fork_in_child() -> None:
    for handler in _installed[::-1]:
        handler.__exit__()
    _running.clear()
    _after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_after_fork, after_in_child=_after_fork_in_child)
