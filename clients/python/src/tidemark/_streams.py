"""Streams with heartbeats in both directions, and the rules for opening the next one after a failure."""

from __future__ import annotations

import asyncio
import contextlib
import queue
import threading
import time
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any, Generic, TypeVar

import grpc
from google.protobuf.message import Message

from ._connection import Connection
from ._connections import Connections, Retries, path_of
from ._errors import TidemarkError, from_status, network_error
from ._runtime import runtime
from ._security import Metadata
from .v1.types_pb2 import Liveness

R = TypeVar("R", bound=Message)

HEARTBEAT_SECONDS = 1.0
# The watchdog counts ticks instead of reading a clock, so a pause of this process is not taken for silence.
TICK_SECONDS = 0.25
SILENT_TICKS = 12
MAX_SILENT_TICKS = 1200
READ_AHEAD_MESSAGES = 4

BROKER_LIVENESS = Liveness(heartbeat_interval_ms=1000)
MUTUAL_LIVENESS = Liveness(heartbeat_interval_ms=1000, client_timeout_ms=15_000)


class Stream(Generic[R]):
    """One streaming call. Iteration yields the responses other than heartbeats, or raises TidemarkError."""

    def __init__(
        self, series: StreamSeries[R], connection: Connection, first: Message, login: Metadata
    ) -> None:
        self._series = series
        self._connection = connection
        self._loop = asyncio.get_running_loop()
        # Each call needs its own queue, because a failed call takes one more request and drops it.
        self._requests: queue.SimpleQueue[Message | None] = queue.SimpleQueue()
        self._responses: deque[R | TidemarkError | None] = deque()
        self._arrived = asyncio.Event()
        self._silent_ticks = 0
        self._is_cancelled = False
        self._is_sending = "heartbeat" in first.DESCRIPTOR.fields_by_name
        # The protocol's windows limit the responses of two-way streams.
        self._room = None if self._is_sending else threading.Semaphore(READ_AHEAD_MESSAGES)
        channel = connection.channel
        kind: Any = channel.stream_stream if self._is_sending else channel.unary_stream
        method = kind(path_of(first), type(first).SerializeToString, series.response.FromString)
        self._call = method(self._with_heartbeats(first) if self._is_sending else first, metadata=login)
        runtime.process.grpc_pool.run(self._read)
        self._timer = self._loop.call_later(TICK_SECONDS, self._tick)

    def send(self, request: Message) -> None:
        self._requests.put(request)

    def finish(self) -> None:
        """Closes the sending side. The broker ends the stream when it has handled all requests."""
        self._is_sending = False
        self._requests.put(None)

    def fail(self, error: TidemarkError) -> None:
        """Makes the iteration raise this error next."""
        self._responses.appendleft(error)
        self._arrived.set()

    def cancel(self) -> None:
        self._is_cancelled = True
        self._timer.cancel()
        # The call must be cancelled first, because the end of the requests would mean that a worker leaves.
        self._call.cancel()
        self._requests.put(None)
        if self._room:
            self._room.release()

    def __aiter__(self) -> Stream[R]:
        return self

    async def __anext__(self) -> R:
        while not self._responses:
            self._arrived.clear()
            await self._arrived.wait()
        response = self._responses.popleft()
        if isinstance(response, TidemarkError):
            raise response
        if response is None:
            raise StopAsyncIteration
        if self._room:
            self._room.release()
        return response

    def _with_heartbeats(self, request: Any) -> Iterator[Message]:
        heartbeat = type(request)(heartbeat={})
        while request is not None:
            yield request
            try:
                request = self._requests.get(timeout=HEARTBEAT_SECONDS)
            except queue.Empty:
                request = heartbeat

    def _read(self) -> None:
        end: TidemarkError | None = None
        try:
            for response in self._call:
                self._series.connections.is_verified = True
                self._connection.answered_at = time.monotonic()
                is_heartbeat = response.HasField("heartbeat") and not getattr(response, "resume_token", b"")
                if is_heartbeat:
                    self._loop.call_soon_threadsafe(self._on_heartbeat)
                    continue
                self._loop.call_soon_threadsafe(self._on_response, response)
                if self._room and not self._is_cancelled:
                    self._room.acquire()
            if self._is_sending:
                end = network_error(f"{self._connection.address} has ended the stream early")
        except grpc.RpcError as error:
            end = from_status(error)
        except ValueError as error:  # The channel was closed.
            end = network_error(str(error))
        self._loop.call_soon_threadsafe(self._on_response, end)

    def _on_response(self, response: R | TidemarkError | None) -> None:
        self._on_heartbeat(is_from_broker=isinstance(response, Message))
        self._responses.append(response)
        self._arrived.set()

    def _on_heartbeat(self, is_from_broker: bool = True) -> None:
        self._silent_ticks = 0
        self._series.has_answered |= not self._is_cancelled
        if is_from_broker and not self._is_cancelled:
            self._series.heard_at = time.monotonic()

    def _tick(self) -> None:
        self._silent_ticks = 0 if self._responses else self._silent_ticks + 1
        if self._series.is_too_silent(self._silent_ticks):
            seconds = self._silent_ticks * TICK_SECONDS
            self.fail(network_error(f"{self._connection.address} has sent nothing for {seconds:g} s"))
        else:
            self._timer = self._loop.call_later(TICK_SECONDS, self._tick)


class StreamSeries(Generic[R]):
    """The successive streams of one producer, reader or worker."""

    def __init__(self, connections: Connections, response: type[R], subject: str) -> None:
        self.response = response
        self.current: Stream[R] | None = None
        self.has_answered = False
        """Whether a broker has responded on the latest stream, and that stream has not failed."""
        self.heard_at = 0.0
        """When the last response or heartbeat has arrived."""
        self.connections = connections
        self.retries = Retries(connections, subject, is_endless=True)
        self._patience_ticks = SILENT_TICKS
        self._lively_ticks = 0

    @contextlib.asynccontextmanager
    async def open(self, first: Callable[[], Message]) -> AsyncIterator[Stream[R]]:
        """Opens a stream, and cancels it after the block. No task runs between `first` and the block."""
        login = await self.connections.security.metadata()
        with self.connections.use() as connection:
            self.has_answered = False
            stream = self.current = Stream(self, connection, first(), login)
            try:
                yield stream
            finally:
                self.current = None
                stream.cancel()

    async def back_off(self, error: TidemarkError) -> None:
        """Waits until the next stream may be opened, or raises the error if it is final."""
        self._lively_ticks, self.has_answered = 0, False
        await asyncio.sleep(self.retries.delay_after(error))

    def is_too_silent(self, ticks: int) -> bool:
        """Judges a stream at each tick.

        A large message on a slow link looks like silence too. So the patience doubles after each such
        timeout, and returns to normal when messages have arrived regularly for a while.
        """
        self._lively_ticks = self._lively_ticks + 1 if ticks < SILENT_TICKS / 2 else 0
        if self._lively_ticks == 2 * SILENT_TICKS:
            self._patience_ticks = SILENT_TICKS
            self.retries.reset()
        if not self.has_answered:
            return ticks >= SILENT_TICKS
        if ticks < self._patience_ticks:
            return False
        self._patience_ticks = min(2 * self._patience_ticks, MAX_SILENT_TICKS)
        return True
