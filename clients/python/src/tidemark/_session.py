"""The state of one client: its connections, what it has created, and the work that its end must wait for."""

from __future__ import annotations

import asyncio
import atexit
import os
import re
import threading
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Sequence
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any, TypeVar

from google.protobuf.message import Message

from ._adds import Adds
from ._calls import Call, Repeat
from ._connections import Connections
from ._errors import closed, log, require_range
from ._gate import Gate
from ._middleware import Middleware, require_middleware
from ._runtime import Changes, first_of, runtime
from ._security import Security
from .v1.admin_pb2 import ListTopicsRequest, ListTopicsResponse

if TYPE_CHECKING:
    from ._producer import ProducerCore
    from ._worker import WorkerCore

T = TypeVar("T")
R = TypeVar("R", bound=Message)

CLOSE_SECONDS = 30.0
CLEANUP_SECONDS = 2.0
RECENT_SECONDS = 0.1
# A connection carries 1,000 calls, and gRPC would hold back further ones without notice.
MAX_CALLS = 100
MAX_WAITS = 500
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
        transaction_prefix: str | None = None,
        middleware: Sequence[Middleware] = (),
        **security: Any,
    ) -> None:
        if brokers is None:
            brokers = os.environ.get("TIDEMARK_BROKERS") or "localhost:9290"
        self.connections = Connections(brokers, Security(**security))
        self.send_timeout = require_range("send_timeout", send_timeout, 0.1, 86_400)
        self._namespace = namespace
        user = self.connections.security.user or ""
        default_prefix = (
            f"tidemark-{user}/" if re.fullmatch(r"\w[\w.-]{0,99}", user, re.ASCII) else "tidemark-"
        )
        self.transaction_prefix = self.qualify(transaction_prefix or default_prefix)
        self.idle_writers: list[tuple[str, int]] = []
        """The transactional IDs that no commit is using, each with its last number."""
        self.writer_slots = asyncio.Semaphore(MAX_TRANSACTION_WRITERS)
        self.workers: set[WorkerCore] = set()
        """The workers that run, or whose failure the application has not seen."""
        self.gate = Gate()
        self.adds = Adds(self)
        self.middleware = require_middleware(middleware)
        self.producers: set[ProducerCore] = set()
        self.changes = Changes()
        self.wait_slots = asyncio.Semaphore(MAX_WAITS)
        self._declarations: dict[bytes, asyncio.Task[Exception | None]] = {}
        # Each method has its own slots, so that jobs which wait for a full queue do not hold back records.
        self._call_slots = defaultdict[type, asyncio.Semaphore](lambda: asyncio.Semaphore(MAX_CALLS))
        self._writes: set[Future[Any]] = set()
        self._is_closed = False

    def qualify(self, name: str) -> str:
        return f"{self._namespace}.{name}" if self._namespace else name

    def deadline(self) -> float:
        return time.monotonic() + self.send_timeout

    def submit(self, work: Coroutine[Any, Any, T]) -> Future[T]:
        """Starts work that needs the client to be open."""
        if self._is_closed:
            work.close()
            raise closed("client")
        _open_sessions.add(self)
        return runtime.submit(work)

    def submit_write(self, work: Coroutine[Any, Any, T]) -> Future[T]:
        """Starts work that `close` waits for."""
        future = self.submit(work)
        self._writes.add(future)
        future.add_done_callback(self._writes.discard)
        return future

    async def call(
        self, request: Message, response: type[R], deadline: float, repeat: Repeat = "hedged"
    ) -> R:
        async with self._call_slots[type(request)]:
            if repeat == "if refused":
                await self.find_broker(deadline)  # The only attempt must not go to a dead broker.
            return await Call(self.connections, request, response, repeat, deadline).run()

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

    def stop_workers(self, timeout: float) -> None:
        for worker in list(self.workers):
            worker.stop(timeout)

    async def run(self) -> None:
        """Waits until all workers have ended. If one fails, stops the others and raises its error."""
        await self.changes.until(lambda: not self.workers or any(each.error for each in list(self.workers)))
        await self._close_workers(CLOSE_SECONDS)

    async def _close_workers(self, timeout: float) -> None:
        self.stop_workers(timeout)
        await _finish_all(worker.wait() for worker in list(self.workers))

    def reopen(self) -> None:
        """Lets a `with` block be entered again, as the tests of a web service do with its lifespan."""
        if self not in _open_sessions:
            self._is_closed = self.connections.is_closed = False

    def close(self, timeout: float) -> Future[None]:
        """Starts the shutdown. A second call with a shorter timeout shortens the first one."""
        if self in _open_sessions and not runtime.is_forked:
            return runtime.submit(self._close(timeout))
        self._is_closed = True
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
                self.connections.close()
                self._declarations.clear()
                _open_sessions.discard(self)

    async def _await_writes(self, timeout: float) -> None:
        writes = [asyncio.wrap_future(write) for write in list(self._writes)]
        await first_of(asyncio.gather(*writes, return_exceptions=True), timeout=timeout)


async def _finish_all(steps: Iterable[Awaitable[None]]) -> None:
    """Waits for all steps, and then raises the first error."""
    for outcome in await asyncio.gather(*steps, return_exceptions=True):
        if outcome is not None:
            raise outcome


_open_sessions: set[Session] = set()


def _drain_at_exit() -> None:
    for session in [] if runtime.is_forked else list(_open_sessions):
        for producer in list(session.producers):
            if not runtime.submit(producer.drain(CLOSE_SECONDS)).result():
                log.error("the process is exiting, but a producer still has unconfirmed records")


def _close_at_exit() -> None:
    for closing in [session.close(CLOSE_SECONDS) for session in list(_open_sessions)]:
        if error := closing.exception():
            log.error("a client was closed at the exit: %s", error)


# The first hook runs while gRPC can still start threads, and also in the children of `multiprocessing`.
# It must not close the clients, because other threads of the application may still be using them.
getattr(threading, "_register_atexit", atexit.register)(_drain_at_exit)
atexit.register(_close_at_exit)
