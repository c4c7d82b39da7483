"""What the library owns in one process: an event loop with its thread, pools of threads, and channels."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import operator
import os
import selectors
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from typing import Any, TypeVar

import grpc

from ._channels import Pause
from ._errors import timed_out
from ._hosts import keep_for_ever, may_fork_silently
from ._log_relay import LogRelay
from ._threads import ThreadPool, block_signals

T = TypeVar("T")

PAUSE_SECONDS = 2.0
JOIN_SECONDS = 1.0


class _AtomicCondition(threading.Condition):
    """Enters and leaves its `with` block in C code, where no signal handler runs."""

    __enter__ = property(operator.attrgetter("_lock.__enter__"))
    __exit__ = property(operator.attrgetter("_lock.__exit__"))


class Process:
    """The loop's thread runs only while there are tasks or open channels."""

    def __init__(self, *, is_grpc_broken: bool = False) -> None:
        self.pid = os.getpid()
        self.is_grpc_broken = is_grpc_broken
        """An ancestor was inside gRPC when it forked."""
        self.may_be_inherited = may_fork_silently()
        """While this is false, the code that runs for each record need not compare process IDs."""
        self.application_pool = ThreadPool()
        self.grpc_pool = ThreadPool()
        self.log_relay = LogRelay(self.application_pool)
        self.channels: set[grpc.Channel] = set()
        self.calls = 0
        """The number of calls and streams under way."""
        self._successors: dict[int, Process] = {}
        # The garbage collector and signal handlers can submit work while their thread holds this lock.
        self.lock = threading.RLock()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread: threading.Thread | None = None
        self._holds = 0
        self._tasks: set[asyncio.Task[Any]] = set()
        self._channel_lock = threading.Lock()
        self._pause: Pause | None = None
        self._forking_thread: int | None = None
        # A child that finalized its parent's tasks and channels would hang, or break the parent's calls.
        keep_for_ever(self)

    def successor(self) -> Process:
        """Returns the state of this child. All of its threads get the same one."""
        was_paused = self._pause is not None and self._pause.has_begun.is_set()
        fresh = Process(is_grpc_broken=self.is_grpc_broken or (self.calls > 0 and not was_paused))
        return self._successors.setdefault(fresh.pid, fresh)

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        if self._loop is None:
            with self.lock:
                # Unlike epoll, poll keeps no state in the kernel that a child would share.
                selector = getattr(selectors, "PollSelector", selectors.SelectSelector)
                self._loop = self._loop or asyncio.SelectorEventLoop(selector())
        return self._loop

    @property
    def is_idle(self) -> bool:
        return self._holds == 0

    @property
    def is_in_loop(self) -> bool:
        """Whether the caller is in the loop's thread."""
        return (thread := self._thread) is not None and thread.ident == threading.get_ident()

    def call_soon(self, callback: Callable[..., object], *arguments: object) -> None:
        """Any thread may call this. The callback does not see that thread's context variables."""
        self.loop.call_soon_threadsafe(callback, *arguments, context=contextvars.Context())

    def submit(self, work: Coroutine[Any, Any, T], limit: float | None) -> Future[T]:
        future: Future[T] = Future()
        # Ctrl-C could leave the usual condition locked, and the loop would then wait for it for ever.
        future._condition = _AtomicCondition()
        self._hold()
        self.call_soon(self._start, work, future, limit)
        return future

    def _start(self, work: Coroutine[Any, Any, T], future: Future[T], limit: float | None) -> None:
        def expire() -> None:
            task.cancel()
            with contextlib.suppress(Exception):  # The caller has cancelled it.
                future.set_exception(timed_out("the call has not ended in time; it may still take effect"))

        def finish(task: asyncio.Task[T]) -> None:
            self._tasks.remove(task)
            self._release()
            if timer:
                timer.cancel()
            if task.cancelled():
                future.cancel()
                return
            error = task.exception()
            if (future.cancelled() or not future.done()) and future.set_running_or_notify_cancel():
                if error is None:
                    future.set_result(task.result())
                else:
                    future.set_exception(error)

        task = self.loop.create_task(work)
        timer = None if limit is None else self.loop.call_later(limit, expire)
        self._tasks.add(task)
        task.add_done_callback(finish)
        future.add_done_callback(lambda future: self.call_soon(task.cancel) if future.cancelled() else None)

    def add_channel(self, channel: grpc.Channel) -> None:
        self._hold()
        self.channels.add(channel)

    async def close_channel(self, channel: grpc.Channel) -> None:
        def close() -> None:
            with self._channel_lock:
                channel.close()
                self.channels.remove(channel)

        # Python 3.12 starts no thread while it exits. The channel then stays open until the process ends.
        with contextlib.suppress(RuntimeError):
            await asyncio.wrap_future(self.grpc_pool.run(close))
            self._release()

    def join_if_idle(self) -> None:
        """Waits for the end of the threads, so that a program can fork safely after its last `close`."""
        if (thread := self._thread) and self.is_idle and not self.is_in_loop:
            thread.join(JOIN_SECONDS)

    def before_fork(self) -> None:
        """Keeps the library's threads outside gRPC until `after_fork`. Their calls continue afterwards."""
        pause = Pause(PAUSE_SECONDS)
        if not self.is_idle and self._channel_lock.acquire(timeout=pause.left()):
            self._pause, self._forking_thread = pause, threading.get_ident()
            self.submit(pause.hold(self.channels), None)
            pause.has_begun.wait(pause.left())

    def after_fork(self) -> None:
        if self._pause and self._forking_thread == threading.get_ident():
            self._pause.has_ended.set()
            self._pause = None
            self._channel_lock.release()

    def _hold(self) -> None:
        with self.lock:
            self._holds += 1
            if self._thread is None:
                self._thread = threading.Thread(target=self._serve, name="tidemark", daemon=True)
                try:
                    self._thread.start()
                except RuntimeError:
                    self._thread, self._holds = None, self._holds - 1
                    raise

    def _release(self) -> None:
        with self.lock:
            self._holds -= 1
        self._stop_if_idle()

    def _stop_if_idle(self) -> None:
        if not self.is_idle:
            return
        if asyncio.all_tasks(self.loop):  # Tasks that were cancelled are still cleaning up.
            self.loop.call_later(0.01, self._stop_if_idle)
        else:
            self.loop.stop()

    def _serve(self) -> None:
        # The subprocesses of a handler inherit its mask, and would ignore SIGTERM.
        self.application_pool.unblocked_signals |= block_signals()
        while True:
            self.loop.run_forever()
            if self.is_idle:
                self.application_pool.end_idle_threads()
                self.grpc_pool.end_idle_threads()
            with self.lock:
                if self.is_idle:
                    self._thread = None
                    return
