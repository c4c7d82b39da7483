"""The blocking interface. `aio.py` has the same classes for asyncio, and neither contains protocol logic."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Callable, Generator, Iterator, Sequence
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any, Generic, TypeVar, overload

import grpc
from google.protobuf.message import Message

from ._group_worker import GroupWorker
from ._handlers import Handler
from ._handles import DeliveryHandle, QueueHandle, TopicHandle, WorkerHandle
from ._job import Job
from ._options import (
    ConnectOptions,
    GroupOptions,
    JobOptions,
    QueueOptions,
    ReadOptions,
    RecordOptions,
    SendOptions,
    TopicOptions,
)
from ._producer import BUFFER_BYTES, ProducerCore
from ._queue import AddedJob, QueueCore
from ._queue_worker import QueueWorker
from ._records import Receipt, Record
from ._runtime import Cursor, runtime
from ._session import CLOSE_SECONDS, Session
from ._signals import exit_on_sigterm, result_of, stop_workers_on_signals
from ._topic import TopicCore
from ._transaction import Transaction, commit_alone

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")
R = TypeVar("R", bound=Message)


def _wait(future: Future[T]) -> T:
    try:
        return result_of(future)
    finally:
        future.cancel()  # Ctrl-C has interrupted the wait if the future is still pending.


def _handler(function: Callable[..., object]) -> Handler:
    return Handler(function, None)


def connect(brokers: str | Sequence[str] | None = None, **options: Unpack[ConnectOptions]) -> Client:
    """Returns a client, which connects on first use.

    `brokers` are addresses as HOST:PORT, in a list or separated by commas. The default is TIDEMARK_BROKERS,
    and then localhost:9290. Raises InvalidRequestError for an invalid address or option.
    """
    return Client(Session(brokers, **options))


class Client:
    """The connection to a cluster. All threads and tasks of a process can share it."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._signals = contextlib.ExitStack()

    @overload
    def topic(self, name: str, **options: Unpack[TopicOptions]) -> Topic[Any]: ...
    @overload
    def topic(
        self, name: str, *, deserializer: Callable[[bytes], T], **options: Unpack[TopicOptions]
    ) -> Topic[T]: ...
    def topic(self, name: str, *, deserializer: Any = json.loads, **options: Any) -> Topic[Any]:
        """Returns a handle to a topic, which the first write or worker creates."""
        return Topic(name, TopicCore(self._session, name, deserializer, **options))

    @overload
    def queue(self, name: str, **options: Unpack[QueueOptions]) -> Queue[Any]: ...
    @overload
    def queue(
        self, name: str, *, deserializer: Callable[[bytes], T], **options: Unpack[QueueOptions]
    ) -> Queue[T]: ...
    def queue(self, name: str, *, deserializer: Any = json.loads, **options: Any) -> Queue[Any]:
        """Returns a handle to a job queue, which the first job or worker creates."""
        return Queue(name, QueueCore(self._session, name, deserializer, **options))

    @contextlib.contextmanager
    def transaction(self) -> Iterator[Transaction]:
        """Commits its records at the end of the block. After UnavailableError, the outcome is unknown."""
        transaction = Transaction()
        try:
            yield transaction
        finally:
            outputs = transaction._end()
        _wait(self._session.submit_write(commit_alone(self._session, outputs)))

    def call(self, request: Message, response: type[R]) -> R:
        """Makes a unary call of `tidemark.v1`. A change is repeated only if it has had no effect."""
        return _wait(self._session.submit_write(self._session.call_any(request, response)))

    def channel(self) -> grpc.Channel:
        """Opens a channel for the stubs to one broker that responds. The caller must close it."""
        address = _wait(self._session.submit(self._session.find_broker()))
        connections = self._session.connections
        return connections.open_channel(address, connections.security.stub_credentials())

    def run(self) -> None:
        """Waits until the workers have stopped, after Ctrl-C or SIGTERM. Raises the error of a failed one."""
        with stop_workers_on_signals(self._session):
            _wait(self._session.submit(self._session.run()))

    def close(self, timeout: float = CLOSE_SECONDS) -> None:
        """Closes workers and producers within about `timeout` seconds, and raises their unseen errors."""
        try:
            result_of(self._session.close(timeout))
        except KeyboardInterrupt:
            result_of(self._session.close(0))
            raise

    def __enter__(self) -> Client:
        self._session.reopen()
        self._signals.enter_context(exit_on_sigterm())
        return self

    def __exit__(self, *_: object) -> None:
        with self._signals:
            self.close()


class Topic(TopicHandle[T]):
    """A stream of records whose data has the type `T`."""

    def create(self) -> None:
        """Creates the topic now, unless it exists."""
        _wait(self._core.session.submit(self._core.create()))

    def send(self, data: T | None, **options: Unpack[SendOptions]) -> Receipt:
        """Stores one record. After UnavailableError or an interruption, it may or may not be stored."""
        return _wait(self._core.send(data, **options))

    def producer(self, *, buffer_bytes: int = BUFFER_BYTES) -> Producer[T]:
        """Returns a producer that holds up to `buffer_bytes` of unconfirmed records, plus one record."""
        return Producer(ProducerCore(self._core, buffer_bytes))

    def read(self, **options: Unpack[ReadOptions]) -> Generator[Record[T], None, None]:
        """Yields each committed record once, without a group. Raises NotFoundError for a missing topic."""
        with contextlib.closing(self.read_batches(**options)) as batches:
            for batch in batches:
                yield from batch

    def read_batches(self, **options: Unpack[ReadOptions]) -> Generator[list[Record[T]], None, None]:
        """Works like `read`, but yields the records that have arrived together."""
        deserializer = self._core.deserializer
        with contextlib.closing(Cursor(self._core.read(**options))) as cursor:
            while messages := _wait(self._core.session.submit(cursor.next())):
                yield [Record(message, deserializer) for message in messages]

    def process(
        self, group: str, handler: Callable[[Record[T]], object], **options: Unpack[GroupOptions]
    ) -> Worker:
        """Starts a worker that handles each record at least once, in the order of its partition."""
        return Worker(GroupWorker(self._core, group, _handler(handler), "records", **options))

    def process_batches(
        self,
        group: str,
        handler: Callable[[list[Record[T]]], object],
        *,
        max_records: int = 500,
        **options: Unpack[GroupOptions],
    ) -> Worker:
        """Works like `process`, with lists of one partition's records. A failed list is repeated singly."""
        return Worker(GroupWorker(self._core, group, _handler(handler), "batches", max_records, **options))

    def transform(
        self, group: str, handler: Callable[[Record[T], Transaction], object], **options: Unpack[GroupOptions]
    ) -> Worker:
        """Works like `process`, and stores what the handler sends in its transaction exactly once."""
        return Worker(GroupWorker(self._core, group, _handler(handler), "transactions", **options))


class Producer(Generic[T]):
    """Sends records in batches. With `acks="all"`, it stores each one once and in order."""

    def __init__(self, core: ProducerCore) -> None:
        self._core = core

    def send(
        self, data: T | None, *, key: str | bytes | None = None, **options: Unpack[RecordOptions]
    ) -> Delivery:
        """Buffers a record. Raises UnavailableError if the buffer stays full for `send_timeout`."""
        while (place := self._core.append(data, key, options)) is None:
            _wait(runtime.submit(self._core.wait_for_room()))
        return Delivery(self._core, place)

    def flush(self) -> None:
        """Waits for all earlier records. Raises DeliveryError if some have failed since the last flush."""
        _wait(runtime.submit(self._core.flush()))

    def close(self, timeout: float | None = None) -> None:
        """Flushes for `timeout` seconds, or `send_timeout`. Raises DeliveryError for the records left."""
        _wait(
            runtime.submit(self._core.close(self._core.session.send_timeout if timeout is None else timeout))
        )

    def __enter__(self) -> Producer[T]:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self.close(None if kind is None else min(CLOSE_SECONDS, self._core.session.send_timeout))


class Delivery(DeliveryHandle):
    """The future outcome of one record of a producer."""

    __slots__ = ()

    def result(self) -> Receipt:
        """Waits up to `send_timeout` for the receipt, or raises the record's error."""
        batch, index = self._place
        if not batch.is_settled:
            _wait(runtime.submit(self._producer.wait_for(batch)))
        return batch.receipt(index)


class Queue(QueueHandle[T]):
    """Jobs whose data has the type `T`. Each job goes to one worker."""

    def create(self) -> None:
        """Creates the queue now unless it exists, and stores its options."""
        _wait(self._core.session.submit(self._core.create()))

    def add(self, data: T, **options: Unpack[JobOptions]) -> AddedJob:
        """Stores a job. After UnavailableError or an interruption, it may or may not be stored."""
        return _wait(self._core.add(data, **options))

    def wait(self, id: str, *, timeout: float | None = None) -> Any:
        """Returns a job's result. Raises JobFailedError, NotFoundError, or WaitTimeoutError at `timeout`."""
        return _wait(self._core.session.submit(self._core.wait(id, timeout)))

    def process(
        self, handler: Callable[[Job[T]], object], *, concurrency: int = 1, max_processing_time: float = 3600
    ) -> Worker:
        """Starts a worker for 1 to 1,000 jobs at a time. The handler's result must be JSON or None."""
        return Worker(QueueWorker(self._core, _handler(handler), concurrency, max_processing_time))


class Worker(WorkerHandle):
    """Calls a handler in the background. Its waiting methods raise the error that has stopped it."""

    def ready(self) -> None:
        """Waits until a broker has accepted the worker, and a new group's start is fixed."""
        _wait(runtime.submit(self._core.ready()))

    def wait(self) -> None:
        """Waits until the worker has ended."""
        _wait(runtime.submit(self._core.wait()))

    def close(self, timeout: float = CLOSE_SECONDS) -> None:
        """Gives running handlers `timeout` seconds, stores their results and gives back all other work."""
        self.stop(timeout)
        self.wait()
