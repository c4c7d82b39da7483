"""Turns Ctrl-C and SIGTERM into a clean shutdown. Python allows that only in the main thread.

The kernel can deliver a signal to any thread, and often picks one that is just starting another thread.
Python then only notes the signal, and does not wake the main thread. So that thread must not sleep for long.
"""

from __future__ import annotations

import asyncio
import contextlib
import signal
import threading
from collections.abc import Callable, Iterator
from concurrent import futures
from typing import TypeVar

from ._session import CLOSE_SECONDS, Session

T = TypeVar("T")

WAKE_SECONDS = 0.2


def result_of(future: futures.Future[T]) -> T:
    """Like `future.result()`, but lets signal handlers run."""
    while not future.done() and threading.current_thread() is threading.main_thread():
        futures.wait([future], WAKE_SECONDS)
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


@contextlib.contextmanager
def _handling(number: signal.Signals, handler: Callable[[int, object], None]) -> Iterator[None]:
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    previous = signal.signal(number, handler)
    try:
        yield
    finally:
        if signal.getsignal(number) is handler:
            signal.signal(number, previous or signal.SIG_DFL)


def exit_on_sigterm() -> contextlib.AbstractContextManager[None]:
    """Replaces the default action, which would end the process without leaving its `with` blocks."""

    def leave(number: int, _: object) -> None:
        raise SystemExit(128 + number)

    is_default = signal.getsignal(signal.SIGTERM) == signal.SIG_DFL
    return _handling(signal.SIGTERM, leave) if is_default else contextlib.nullcontext()


@contextlib.contextmanager
def stop_workers_on_signals(session: Session) -> Iterator[None]:
    """The first signal lets the running handlers finish, and the second one abandons them."""
    timeouts = iter([CLOSE_SECONDS])

    def stop(*_: object) -> None:
        session.stop_workers(next(timeouts, 0))

    with _handling(signal.SIGINT, stop), _handling(signal.SIGTERM, stop):
        yield
