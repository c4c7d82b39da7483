"""The life cycle that the workers of groups and queues share: resume, drain, leave."""

from __future__ import annotations

import abc
import asyncio
from collections.abc import Coroutine
from typing import Any

from google.protobuf.message import Message

from ._errors import TidemarkError, closed, log
from ._handlers import Handler
from ._runtime import Changes, first_of, runtime
from ._session import CLEANUP_SECONDS, CLOSE_SECONDS, Session
from ._streams import StreamSeries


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
        self._stream_number = 0
        self._tasks: set[asyncio.Task[None]] = set()
        self._is_stopping = False
        self._is_leaving = False
        self._has_ended = False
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

    def start(self) -> None:
        self._handler.watch_loop()
        self._session.workers.add(self)
        try:
            self._running = self._session.submit(self._run())
        except TidemarkError:
            self._session.workers.discard(self)
            self._handler.release()
            raise

    def stop(self, timeout: float) -> None:
        """Starts no further handler, and abandons the running ones after the earliest timeout."""
        self._is_stopping = True
        loop = runtime.loop
        loop.call_soon_threadsafe(self._changes.notify)
        loop.call_soon_threadsafe(loop.call_later, timeout, self._out_of_time.set)

    async def ready(self) -> None:
        await self._changes.until(lambda: self._token or self._has_ended)
        if self._has_ended:
            await self.wait()
            raise closed("worker")

    async def wait(self) -> None:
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
            log.error("%s stops: %s", self._subject, error)
            self.stop(CLOSE_SECONDS)

    def _may_call_handler(self) -> bool:
        """Runs in the handler's thread or loop."""
        if not self._is_stopping and self._handler.has_lost_loop:
            self.stop(CLOSE_SECONDS)
        return not self._is_stopping

    def _is_interruption(self, error: BaseException) -> bool:
        """Runs in the handler's thread or loop. Tells the end of the program from a failed attempt."""
        if isinstance(error, (KeyboardInterrupt, SystemExit)) and self._handler.is_async:
            self.stop(CLOSE_SECONDS)
            raise error  # A signal has arrived in the main thread, and must end its loop.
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
                await self._series.back_off(error)
