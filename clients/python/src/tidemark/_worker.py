"""The life cycle that the workers of groups and queues share: resume, drain, leave."""

from __future__ import annotations

import abc
import asyncio
import contextvars
import weakref
from collections.abc import Coroutine
from typing import Any

from google.protobuf.message import Message

from ._errors import TidemarkError, closed, log
from ._handlers import Handler
from ._hosts import is_from_signal_handler
from ._middleware import Incoming
from ._runtime import Changes, first_of, runtime
from ._session import CLEANUP_SECONDS, Session
from ._status import WorkerState, WorkerStatus
from ._streams import StreamSeries
from ._visit import Visit

# Each abandoned handler keeps a thread or task, and whatever it has locked or opened.
MAX_ABANDONED = 100

# Only the contexts of handlers have it. It is weak, because a handler can pass its context on to any task.
_calling_worker = contextvars.ContextVar[weakref.ref["WorkerCore"]]("tidemark_worker")


class WorkerCore(abc.ABC):
    """Keeps a stream open until it is stopped. Any thread may start, pause and stop it."""

    def __init__(self, session: Session, handler: Handler, response: type[Message], subject: str) -> None:
        self.error: BaseException | None = None
        self._session = session
        self._handler = handler
        self._subject = subject
        self._series: StreamSeries[Any] = StreamSeries(session.connections, response, subject)
        self._changes = Changes()
        self._token = b""
        self._is_accepted = False
        """Whether a broker has accepted the worker on the current stream."""
        self._stream_error: TidemarkError | None = None
        self._running_handlers = 0
        self._abandoned_handlers = 0
        self._stream_number = 0
        self._tasks: set[asyncio.Task[None]] = set()
        self._is_stopping = False
        self._is_leaving = False
        self._has_ended = False
        self._owner = runtime.process
        self._out_of_time = asyncio.Event()

    @abc.abstractmethod
    async def _prepare(self) -> None:
        """Creates the topic or queue."""

    @abc.abstractmethod
    def _first_request(self) -> Message:
        """Returns the request that starts or resumes a stream."""

    @abc.abstractmethod
    def _on_response(self, response: Any) -> None: ...

    @abc.abstractmethod
    def _on_break(self) -> None:
        """Drops what was only valid on the stream that has failed."""

    @abc.abstractmethod
    def _on_stop(self) -> None:
        """Stops taking new work."""

    @abc.abstractmethod
    def _flush(self) -> None:
        """Sends the results that the current stream does not have yet."""

    @abc.abstractmethod
    def _unconfirmed(self) -> int:
        """Counts the results that the broker has not confirmed."""

    @abc.abstractmethod
    def set_paused(self, is_paused: bool, partitions: tuple[int, ...]) -> None: ...

    @abc.abstractmethod
    def _apply_pauses(self) -> None:
        """Tells the broker what work the worker takes now."""

    @abc.abstractmethod
    def _describe(self, argument: Any) -> Incoming:
        """Describes a call of the handler for the middleware."""

    def status(self) -> WorkerStatus:
        state = self._state()
        return WorkerStatus(
            state,
            self.error or self._stream_error,
            self._running_handlers,
            self._abandoned_handlers,
            is_healthy=state == "running" and not self._is_clogged,
        )

    def _state(self) -> WorkerState:
        if self.error:
            return "failed"
        if self._is_stopping or self._has_ended:
            return "stopped" if self._has_ended else "stopping"
        if self._is_accepted:
            return "running"
        return "reconnecting" if self._token else "starting"

    @property
    def _is_clogged(self) -> bool:
        return self._abandoned_handlers >= MAX_ABANDONED

    def start(self) -> None:
        self._handler.context.run(_calling_worker.set, weakref.ref(self))
        self._handler.watch_loop()
        self._session.workers.add(self)
        self.dismiss()
        try:
            self._running = self._session.submit(self._run())
        except TidemarkError:
            self._session.workers.discard(self)
            self._handler.release()
            raise

    def dismiss(self) -> None:
        """Lets the client be healthy again although this worker, or one that it replaces, has failed."""
        self._session.failed_workers.discard(self._subject)

    @property
    def has_ended(self) -> bool:
        return self._has_ended

    @property
    def is_caller(self) -> bool:
        """Whether the current code may be a part of a running handler, which the worker's end waits for."""
        calling = _calling_worker.get(None)
        return calling is not None and calling() is self and self._running_handlers > 0

    def stop(self, timeout: float | None) -> None:
        """Starts no further handler, and abandons the running ones after the earliest timeout."""
        self._is_stopping = True
        if self._owner is runtime.process and not self._has_ended:
            seconds = self._session.shutdown_timeout if timeout is None else timeout
            self._owner.call_soon(self._changes.notify)
            self._owner.call_soon(self._owner.loop.call_later, seconds, self._out_of_time.set)

    async def ready(self) -> None:
        runtime.require_own(self._owner, "worker")
        await self._changes.until(lambda: self._token or self._has_ended)
        if self._has_ended:
            await self.wait()
            raise closed("worker")

    async def wait(self) -> None:
        runtime.require_own(self._owner, "worker")
        await self._changes.until(lambda: self._has_ended)
        self._session.workers.discard(self)
        self._session.changes.notify()
        if self.error:
            raise self.error

    def _spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Starts a task that the shutdown waits for. Its failure stops the worker."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._on_task_end)
        return task

    def _on_task_end(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and (error := task.exception()):
            self._fail(error)
        if self._is_stopping:
            self._changes.notify()

    def _fail(self, error: BaseException) -> None:
        if self.error is None:
            self.error = error
            if not self._is_stopping:
                self._session.failed_workers.add(self._subject)
            log.error("%s stops: %s", self._subject, error)
            self.stop(None)

    async def _supervise(
        self, visit: Visit, work: Coroutine[Any, Any, None], limit: float, subject: object
    ) -> None:
        """Runs `work`, which calls the handler, and abandons it if it ignores its time limit."""
        if self._session.middleware:
            visit.use(self._session.middleware, self._describe)
        self._running_handlers += 1  # The handler's thread can read this at once.
        try:
            running = visit.run.start(work)
            await visit.supervise(running, limit)
        finally:
            self._running_handlers -= 1
            if visit.is_abandoned:
                self._count_abandoned(+1)
                running.add_done_callback(lambda _: self._count_abandoned(-1))
        if visit.is_abandoned:
            text = "%s abandons the handler of %s, which is still running after its time limit of %.4g s"
            log.error(text, self._subject, subject, limit)

    def _count_abandoned(self, change: int) -> None:
        was_clogged = self._is_clogged
        self._abandoned_handlers += change
        if self._is_clogged != was_clogged and not self._is_stopping:
            if self._is_clogged:
                text = "%s takes no more work, because %d abandoned handlers are running; restart the process"
                log.error(text, self._subject, self._abandoned_handlers)
            self._apply_pauses()

    def _may_call_handler(self) -> bool:
        """Runs in the handler's thread or loop."""
        if not self._is_stopping and self._handler.has_lost_loop:
            self.stop(None)
        return not self._is_stopping

    def _is_interruption(self, error: BaseException) -> bool:
        """Runs in the handler's thread or loop. Tells the end of the program from a failed attempt."""
        if isinstance(error, (KeyboardInterrupt, SystemExit)) and self._handler.is_async:
            self.stop(None)
            if isinstance(error, KeyboardInterrupt) or is_from_signal_handler(error):
                raise error  # A signal has arrived in the main thread, and must end its loop.
            # The handler itself ends the program. Unless that uses an attempt, it does so after each restart.
            self._handler.end_loop(error)
            return False
        return not self._may_call_handler() and self._handler.has_lost_loop

    async def _run(self) -> None:
        streams = asyncio.create_task(self._run_streams())
        streams.add_done_callback(self._on_task_end)
        try:
            await self._changes.until(lambda: self._is_stopping)
            self._on_stop()
            await first_of(self._changes.until(lambda: not self._tasks), self._out_of_time.wait())
            if self._tasks:
                log.warning("%s abandons its running handlers; their work will be repeated", self._subject)
                for task in self._tasks:
                    task.cancel()
                await asyncio.wait(self._tasks)
            await self._leave(streams)
        finally:
            streams.cancel()
            self._has_ended = True
            if self.error is None:
                self._session.workers.discard(self)
            self._changes.notify()
            self._session.changes.notify()
            self._handler.release()

    async def _leave(self, streams: asyncio.Task[None]) -> None:
        self._is_leaving = True
        self._flush()
        if self._series.current:
            self._series.current.finish()
        confirmed = self._changes.until(lambda: not self._unconfirmed())
        await first_of(streams, confirmed, self._out_of_time.wait())
        if self._token or self._series.current:
            await first_of(streams, timeout=CLEANUP_SECONDS)
        has_left = streams.done() and streams.exception() is None
        if self._unconfirmed() and not has_left:
            log.warning("%s has ended with unconfirmed results; their work may be repeated", self._subject)

    async def _run_streams(self) -> None:
        while True:
            try:
                await self._prepare()
                self._stream_number += 1
                async with self._series.open(self._first_request) as stream:
                    self._flush()
                    if self._is_leaving:
                        stream.finish()
                    async for response in stream:
                        self._on_response(response)
                        self._changes.notify()
                    return
            except TidemarkError as error:
                self._on_break()
                self._is_accepted, self._stream_error = False, error
                await self._series.back_off(error)
