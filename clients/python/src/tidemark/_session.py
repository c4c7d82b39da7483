"""The state of one client: its connections, what it has created, and the work that its end must wait for."""

from __future__ import annotations

import asyncio
import re
import sys
import time
import weakref
from collections import defaultdict
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Sequence
from concurrent.futures import Future
from typing import Any, TypeVar

from google.protobuf.message import Message

from ._adds import Adds
from ._calls import Call, Repeat
from ._connections import Connections
from ._errors import ForkError, closed, log, require_range
from ._gate import Gate
from ._hosts import refuse_trio, require_real_threads
from ._middleware import Middleware, require_middleware
from ._protocols import OwnedProducer, OwnedWorker
from ._runtime import Changes, first_of, runtime
from ._security import Security
from .v1.admin_pb2 import ListTopicsRequest, ListTopicsResponse

T = TypeVar("T")
R = TypeVar("R", bound=Message)

CLEANUP_SECONDS = 2.0
RECENT_SECONDS = 0.1
# A call usually ends by its own deadline, with the cause of the outage. This much later, it is cancelled.
OVERTIME_SECONDS = 0.25
MAX_CALLS = 100
MAX_DECLARATIONS = 10_000
MAX_TRANSACTION_WRITERS = 16


class Session:
    """What both interfaces share. Coroutines run in the library's loop, and other methods in any thread."""

    def __init__(
        self,
        brokers: str | Sequence[str] | None,
        *,
        namespace: str | None = None,
        send_timeout: float = 120,
        shutdown_timeout: float = 30,
        transaction_prefix: str | None = None,
        middleware: Sequence[Middleware] = (),
        **security: Any,
    ) -> None:
        self.connections = Connections(brokers, Security(**security))
        self.send_timeout = require_range("send_timeout", send_timeout, 0.1, 86_400)
        self.shutdown_timeout = require_range("shutdown_timeout", shutdown_timeout, 0, 7 * 86_400)
        self.middleware = require_middleware(middleware)
        self.is_async = False
        self._namespace = namespace
        user = self.connections.security.user or ""
        default_prefix = (
            f"tidemark-{user}/" if re.fullmatch(r"\w[\w.-]{0,99}", user, re.ASCII) else "tidemark-"
        )
        self.transaction_prefix = self.qualify(transaction_prefix or default_prefix)
        self._is_closed = False
        self._begin()
        self._process = runtime.process

    def _begin(self) -> None:
        """Sets the state that belongs to one process."""
        self._registration: weakref.ref[Session] | None = None
        """It is set from the first call until the end of `close`."""
        self.idle_writers: list[tuple[str, int]] = []
        """The transactional IDs that no commit is using, each with its last number."""
        self.writer_slots = asyncio.Semaphore(MAX_TRANSACTION_WRITERS)
        self._workers: set[OwnedWorker] = set()
        self.failed_workers: set[str] = set()
        """The subjects of the failed workers that the application has neither closed nor started again."""
        self.gate = Gate()
        self.adds = Adds(weakref.proxy(self))  # A cycle would keep a dropped client's connection open.
        self.producers: set[OwnedProducer] = set()
        self.changes = Changes()
        self._declarations: dict[bytes, asyncio.Task[Exception | None]] = {}
        # Each method has its own slots, so that jobs which wait for a full queue do not hold back records.
        self._call_slots = defaultdict[type, asyncio.Semaphore](lambda: asyncio.Semaphore(MAX_CALLS))
        self._writes: set[Future[Any]] = set()

    def _follow_fork(self) -> None:
        """Starts afresh in a forked child. The parent keeps its connections, workers and unsent records."""
        if self._process is not (process := runtime.process):
            with process.lock:
                if self._process is not process:
                    self.connections.begin()
                    self._begin()
                    self._process = process

    @property
    def workers(self) -> set[OwnedWorker]:
        """The workers that run, or whose failure the application has not seen."""
        self._follow_fork()
        return self._workers

    def qualify(self, name: str) -> str:
        return f"{self._namespace}.{name}" if self._namespace else name

    def deadline(self) -> float:
        return time.monotonic() + self.send_timeout

    def check_host(self) -> None:
        """Raises an error with the remedy if calls cannot work here."""
        self._follow_fork()
        require_real_threads()
        if self.is_async:
            refuse_trio()
        if self._process.is_grpc_broken:
            raise ForkError(
                "INVALID_REQUEST",
                "the parent process was calling a broker when it forked without Python's fork hooks, and "
                "gRPC does not survive that; start workers and producers after the fork, as with uWSGI's "
                "--lazy-apps, or close them before it",
            )

    def submit(self, work: Coroutine[Any, Any, T], limit: float | None = None) -> Future[T]:
        """Starts work that needs the client to be open."""
        try:
            self.check_host()
            if self._is_closed:
                raise closed("client")
        except BaseException:
            work.close()
            raise
        if self._registration is None:
            self._register()
        return runtime.submit(work, limit)

    def _register(self) -> None:
        """The exit closes a registered session, and so does the garbage collector."""
        connections, process = self.connections, self._process

        def on_drop(registration: weakref.ref[Session]) -> None:
            _registered.discard(registration)
            if process is runtime.process and not sys.is_finalizing():
                connections.abandon()

        self._registration = weakref.ref(self, on_drop)
        _registered.discard(self._registration)  # It may equal one that the parent process has made.
        _registered.add(self._registration)

    def submit_write(self, work: Coroutine[Any, Any, T], *, is_series: bool = False) -> Future[T]:
        """Starts work that `close` waits for. It has `send_timeout` in all, or in a series for each call."""
        future = self.submit(work, None if is_series else self.send_timeout + OVERTIME_SECONDS)
        self._writes.add(future)
        future.add_done_callback(self._writes.discard)
        return future

    async def call(
        self,
        request: Message,
        response: type[R],
        deadline: float,
        repeat: Repeat = "hedged",
        first_timeout: float | None = None,
    ) -> R:
        async with self._call_slots[type(request)]:
            if repeat == "if refused":
                await self.find_broker(deadline)  # The only attempt must not go to a dead broker.
            return await Call(self.connections, request, response, repeat, deadline, first_timeout).run()

    async def find_broker(self, deadline: float | None = None) -> str:
        """Moves on until a broker responds, unless one has just done so. Returns its address."""
        if time.monotonic() - self.connections.current().answered_at > RECENT_SECONDS:
            probe = ListTopicsRequest(prefix="~")  # No topic has this prefix.
            await Call(
                self.connections, probe, ListTopicsResponse, "hedged", deadline or self.deadline()
            ).run()
        return self.connections.current().address

    async def call_any(self, request: Message, response: type[R]) -> R:
        """Makes a call that the library knows only by its name."""
        only_reads = request.DESCRIPTOR.name.startswith(("Describe", "Find", "Get", "List"))
        return await self.call(request, response, self.deadline(), "hedged" if only_reads else "if refused")

    async def declare_once(self, key: bytes, declare: Callable[[], Awaitable[None]]) -> None:
        """Runs a declaration unless it has succeeded before. Concurrent callers share one attempt."""

        async def attempt() -> Exception | None:
            try:
                await declare()
            except Exception as error:
                self.forget_declaration(key)
                return error
            return None

        if key not in self._declarations:
            if len(self._declarations) >= MAX_DECLARATIONS:
                self.forget_declaration(next(iter(self._declarations)))
            self._declarations[key] = asyncio.create_task(attempt())
        if error := await asyncio.shield(self._declarations[key]):
            raise error

    def forget_declaration(self, key: bytes) -> None:
        self._declarations.pop(key, None)

    def stop_workers(self, timeout: float | None) -> None:
        for worker in list(self.workers):
            worker.stop(timeout)

    async def finish_workers(self) -> None:
        """Waits until the workers that were stopped have ended, and leaves their errors to `close`."""
        stopped = list(self.workers)
        await self.changes.until(lambda: all(worker.has_ended for worker in stopped))

    async def run(self) -> None:
        """Waits until all workers have ended. If one fails, stops the others and raises its error."""
        await self.changes.until(lambda: not self.workers or any(each.error for each in list(self.workers)))
        await self._close_workers(None)

    async def _close_workers(self, timeout: float | None) -> None:
        self.stop_workers(timeout)
        await _finish_all(worker.wait() for worker in list(self.workers))

    def reopen(self) -> None:
        """Lets a `with` block be entered again, as the tests of a web service do with its lifespan."""
        self._follow_fork()
        if self._registration is None:
            self._is_closed = self.connections.is_closed = False

    def close(self, timeout: float | None) -> Future[None]:
        """Starts the shutdown. A second call with a shorter timeout shortens the first one.

        The shutdown waits for the client's handlers, so they get a future that has already ended. So does a
        finalizer that the garbage collector runs in the library's loop.
        """
        self._follow_fork()
        if self._registration is None:
            self._is_closed = True
        else:
            is_from_handler = any(worker.is_caller for worker in list(self.workers))
            closing = runtime.submit(self._close(self.shutdown_timeout if timeout is None else timeout))
            if not is_from_handler and not self._process.is_in_loop:
                return closing
            self.stop_workers(timeout)  # Otherwise the next handler could start before the shutdown does.
            closing.add_done_callback(_log_failed_close)
        nothing: Future[None] = Future()
        nothing.set_result(None)
        return nothing

    async def _close(self, timeout: float) -> None:
        deadline = time.monotonic() + timeout
        try:
            # The client stays usable meanwhile, because handlers may still send.
            await self._close_workers(timeout)
        finally:
            self._is_closed = True
            left = max(deadline - time.monotonic(), CLEANUP_SECONDS)
            try:
                producers = [producer.close(left) for producer in list(self.producers)]
                await _finish_all([*producers, self._await_writes(left)])
            finally:
                self._declarations.clear()
                self.failed_workers.clear()
                await self.connections.close()
                _registered.discard(self._registration)
                self._registration = None
                await first_of(asyncio.wrap_future(self._process.log_relay.written), timeout=CLEANUP_SECONDS)

    async def _await_writes(self, timeout: float) -> None:
        writes = [asyncio.wrap_future(write) for write in list(self._writes)]
        await first_of(asyncio.gather(*writes, return_exceptions=True), timeout=timeout)


def _log_failed_close(closing: Future[None]) -> None:
    if not closing.cancelled() and (error := closing.exception()):
        log.error("a handler or finalizer has closed the client, which has failed: %s", error)


async def _finish_all(steps: Iterable[Awaitable[None]]) -> None:
    """Waits for all steps, and then raises the first error."""
    for outcome in await asyncio.gather(*steps, return_exceptions=True):
        if outcome is not None:
            raise outcome


_registered: set[weakref.ref[Session] | None] = set()


def open_sessions() -> list[Session]:
    """Returns the sessions that this process has used and not closed."""
    sessions = [registration and registration() for registration in list(_registered)]
    return [session for session in sessions if session and session._process is runtime.process]
