"""The threads that run blocking functions: handlers, token functions and the readers of streams."""

from __future__ import annotations

import contextvars
import queue
import signal
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, TypeVar

T = TypeVar("T")

IDLE_SECONDS = 3.0

_HOST_SIGNALS = ("SIGALRM", "SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2")

_Inbox = queue.SimpleQueue[tuple[Callable[[], Any], Future[Any]] | None]


def block_signals() -> set[int]:
    """Keeps signals from this thread and from the threads that it starts. Returns the newly blocked ones.

    A native handler, such as that of uWSGI, would run Python's exit hooks in a thread that they wait for.
    """
    if not hasattr(signal, "pthread_sigmask"):
        return set()
    numbers: set[int] = {signal.Signals[name] for name in _HOST_SIGNALS}
    return numbers - signal.pthread_sigmask(signal.SIG_BLOCK, numbers)


class ThreadPool:
    """Starts threads as needed, and ends idle ones. They are daemons, so none can prevent the exit."""

    def __init__(self) -> None:
        # Each operation on a dict is atomic, so the thread that removes an entry owns it.
        self._idle: dict[_Inbox, threading.Thread] = {}
        self.unblocked_signals: set[int] = set()
        """A new thread inherits the signal mask of the thread that starts it, except for these."""

    def run(self, function: Callable[[], T]) -> Future[T]:
        """Runs a function at once, without the context variables of the caller or of earlier functions."""
        future: Future[T] = Future()
        future.set_running_or_notify_cancel()
        try:
            # The most recent thread gets the work, so the surplus of a burst stays idle and ends.
            inbox, _ = self._idle.popitem()
        except KeyError:
            inbox = queue.SimpleQueue()
            threading.Thread(target=self._serve, args=[inbox], name="tidemark-pool", daemon=True).start()
        inbox.put((function, future))
        return future

    def end_idle_threads(self) -> None:
        for inbox in list(self._idle):
            if thread := self._idle.pop(inbox, None):
                inbox.put(None)
                thread.join()

    def _serve(self, inbox: _Inbox) -> None:
        if self.unblocked_signals:
            signal.pthread_sigmask(signal.SIG_UNBLOCK, self.unblocked_signals)
        while self._serve_one(inbox):
            pass

    def _serve_one(self, inbox: _Inbox) -> bool:
        """This is a function of its own, so that an idle thread keeps no reference to its last work."""
        try:
            work = inbox.get(timeout=IDLE_SECONDS)
        except queue.Empty:
            return self._idle.pop(inbox, None) is None
        if work is None:
            return False
        function, future = work
        settle: Callable[[Any], None]
        try:
            settle, outcome = future.set_result, contextvars.Context().run(function)
        except BaseException as error:
            settle, outcome = future.set_exception, error
        # The caller may pass its next function as soon as it has the outcome.
        self._idle[inbox] = threading.current_thread()
        settle(outcome)
        return True
