"""The blocking interface. `aio.py` has the same classes for asyncio, and neither contains protocol logic."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Generator, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Generic, TypeVar, overload
from uuid import UUID

import grpc
from google.protobuf.message import Message

from ._blocking_queue import Queue
from ._blocking_worker import Worker, handler_of
from ._connect_options import ConnectOptions
from ._data import Special
from ._group_worker import GroupWorker
from ._handles import ClientHandle, DeliveryHandle, ProducerHandle, TopicHandle
from ._middleware import Sends
from ._new_jobs import AddedJob, Flow
from ._options import (
    AllQueueOptions,
    AllTopicOptions,
    GroupOptions,
    QueueOptions,
    ReadOptions,
    RecordOptions,
    SendOptions,
    TopicOptions,
    known,
)
from ._producer import BUFFER_BYTES, ProducerCore
from ._queue import QueueCore, adding_flow
from ._records import Receipt, Record
from ._runtime import Cursor, runtime
from ._session import Session
from ._signals import exit_on_sigterm, result_of, stop_workers_on_signals
from ._topic import TopicCore
from ._transaction import Transaction, commit_alone
from ._waiting import wait

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")
R = TypeVar("R", bound=Message)


def connect(brokers: str | Sequence[str] | None = None, **options: Unpack[ConnectOptions]) -> Client:
    """Returns a client, which connects on first use.

    `brokers` are addresses as HOST:PORT, in a list or separated by commas. The default is TIDEMARK_BROKERS,
    and then localhost:9290. Raises InvalidRequestError for an invalid address or option.
    """
    return Client(Session(brokers, **known(options, ConnectOptions)))


class Client(ClientHandle):
    """The connection to a cluster. All threads and tasks of a process can share it."""

    def __init__(self, session: Session) -> None:
        super().__init__(session)
        self._signals = contextlib.ExitStack()

    @overload
    def topic(self, name: str, **options: Unpack[TopicOptions]) -> Topic[Any]: ...
    @overload
    def topic(
        self, name: str, *, deserializer: Callable[[bytes], T], **options: Unpack[TopicOptions]
    ) -> Topic[T]: ...
    @overload
    def topic(self, name: str, *, type: type[T], **options: Unpack[TopicOptions]) -> Topic[T]: ...
    def topic(self, name: str, **options: Any) -> Topic[Any]:
        """Returns a handle to a topic with data of this `type`. The first write or worker creates it.

        `tidemark.TopicOptions` lists the options, except for the following two.

        `type` is a class or annotation as which the JSON is read, such as a dataclass, a Pydantic model or
        `list[int]`. With `bytes`, values stay unchanged. Instead of `type`, pass a `deserializer` from bytes
        to data. With neither, the data is plain JSON values. Raises InvalidRequestError for an unknown option
        or an unsupported type.
        """
        return Topic(name, TopicCore(self._session, name, **known(options, AllTopicOptions)))

    @overload
    def queue(self, name: str, **options: Unpack[QueueOptions]) -> Queue[Any]: ...
    @overload
    def queue(
        self, name: str, *, deserializer: Callable[[bytes], T], **options: Unpack[QueueOptions]
    ) -> Queue[T]: ...
    @overload
    def queue(self, name: str, *, type: type[T], **options: Unpack[QueueOptions]) -> Queue[T]: ...
    def queue(self, name: str, **options: Any) -> Queue[Any]:
        """Returns a handle to a job queue with data of this `type`. The first job or worker creates it.

        `tidemark.QueueOptions` lists the options. `type` and `deserializer` work as in `topic`. Results and
        progress are always JSON.
        """
        return Queue(name, QueueCore(self._session, name, **known(options, AllQueueOptions)))

    @contextlib.contextmanager
    def transaction(self) -> Iterator[Transaction]:
        """Commits its records at the end of the block. After UnavailableError, the outcome is unknown."""
        with Sends(()) as sends:
            transaction = Transaction(sends)
            try:
                yield transaction
            finally:
                outputs = transaction._end()
            wait(self._session.submit_write(commit_alone(self._session, outputs)))

    def process(
        self,
        topics: Sequence[TopicHandle[Any]],
        group: str,
        handler: Callable[[Record[Any]], object],
        **options: Unpack[GroupOptions],
    ) -> Worker:
        """Works like `Topic.process` for several topics. Each record is decoded as its own topic says."""
        return Worker(
            GroupWorker(
                self._cores_of(topics), group, handler_of(handler), "records", **known(options, GroupOptions)
            )
        )

    def add_flow(self, flow: Flow) -> AddedJob:
        """Stores a tree of jobs as a whole, and returns its root. Each parent runs after its children.

        The tree can have up to 4 MiB. Nothing is added if the ID of the root is taken.
        """
        with adding_flow(self._session, flow) as future:
            return wait(future)

    def call(self, request: Message, response: type[R]) -> R:
        """Makes a unary call of `tidemark.v1`. A change is repeated only if it has had no effect."""
        return wait(self._session.submit_write(self._session.call_any(request, response)))

    def channel(self) -> grpc.Channel:
        """Opens a channel for the stubs to one broker that responds. The caller must close it."""
        address = wait(self._session.submit(self._session.find_broker()))
        connections = self._session.connections
        return connections.open_channel(address, connections.security.stub_credentials())

    def run(self) -> None:
        """Waits until the workers have stopped, after Ctrl-C or SIGTERM. Raises the error of a failed one."""
        with stop_workers_on_signals(self._session):
            wait(self._session.submit(self._session.run()))

    def close(self, timeout: float | None = None) -> None:
        """Closes workers and producers within `timeout` or `shutdown_timeout`. Raises their unseen errors.

        In a handler of this client, it does not wait, and logs those errors.
        """
        try:
            result_of(self._session.close(timeout))
        except KeyboardInterrupt:
            result_of(self._session.close(0))
            raise
        finally:
            runtime.process.join_if_idle()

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
        wait(self._core.session.submit(self._core.create()))

    def send(self, data: T | Special, **options: Unpack[SendOptions]) -> Receipt:
        """Stores one record, and returns where it is.

        It retries for `send_timeout` seconds, and then raises UnavailableError. After that or an
        interruption, the record may or may not be stored. Raises InvalidRequestError if the data cannot be
        serialized or is too large. Pass TOMBSTONE to delete a key, and NULL for JSON's null.
        """
        with self._core.sending(data, **known(options, SendOptions)) as future:
            return wait(future)

    def producer(self, *, buffer_bytes: int = BUFFER_BYTES) -> Producer[T]:
        """Returns a producer that holds up to `buffer_bytes` of unconfirmed records, plus one record.

        The default is 8 MiB. Close the producer, or use it in a `with` block, to learn of failed records.
        """
        return Producer(ProducerCore(self._core, buffer_bytes))

    def read(self, **options: Unpack[ReadOptions]) -> Generator[Record[T], None, None]:
        """Yields each committed record once, without a group. Raises NotFoundError for a missing topic."""
        with contextlib.closing(self.read_batches(**options)) as batches:
            for batch in batches:
                yield from batch

    def read_batches(self, **options: Unpack[ReadOptions]) -> Generator[list[Record[T]], None, None]:
        """Works like `read`, but yields the records that have arrived together."""
        deserializer = self._core.deserializer
        with contextlib.closing(Cursor(self._core.read(**known(options, ReadOptions)))) as cursor:
            while messages := wait(self._core.session.submit(cursor.next())):
                yield [Record(message, deserializer) for message in messages]

    def process(
        self, group: str, handler: Callable[[Record[T]], object], **options: Unpack[GroupOptions]
    ) -> Worker:
        """Starts a worker that handles each record at least once, in the order of its partition.

        The workers of a `group` share the partitions, and the group remembers its position. If the handler
        raises, only that record's partition waits for the next attempt. The record becomes a dead letter
        after the last attempt, or after UnrecoverableError. See also RetryAfter and Postpone.
        """
        return Worker(
            GroupWorker([self._core], group, handler_of(handler), "records", **known(options, GroupOptions))
        )

    def process_batches(
        self,
        group: str,
        handler: Callable[[list[Record[T]]], object],
        *,
        max_records: int = 500,
        **options: Unpack[GroupOptions],
    ) -> Worker:
        """Works like `process`, with lists of one partition's records. A failed list is repeated singly.

        A list has the records that have arrived, up to `max_records` (1 to 10,000).
        """
        return Worker(
            GroupWorker(
                [self._core],
                group,
                handler_of(handler),
                "batches",
                max_records,
                **known(options, GroupOptions),
            )
        )

    def transform(
        self, group: str, handler: Callable[[Record[T], Transaction], object], **options: Unpack[GroupOptions]
    ) -> Worker:
        """Works like `process`, and stores what the handler sends in its transaction exactly once.

        The handler itself can run again for a record, so its other effects can be repeated.
        """
        return Worker(
            GroupWorker(
                [self._core], group, handler_of(handler), "transactions", **known(options, GroupOptions)
            )
        )


class Producer(ProducerHandle, Generic[T]):
    """Sends records in batches. With `acks="all"`, it stores each one once and in order."""

    def send(
        self, data: T | Special, *, key: str | bytes | UUID | None = None, **options: Unpack[RecordOptions]
    ) -> Delivery:
        """Buffers a record. Raises UnavailableError if the buffer stays full for `send_timeout`.

        The caller may ignore the Delivery, because `flush` and `close` report failures too.
        """
        while (place := self._core.append(data, key, options)) is None:
            wait(runtime.submit(self._core.wait_for_room()))
        return Delivery(self._core, place)

    def flush(self) -> None:
        """Waits for all earlier records. Raises DeliveryError if some have failed since the last flush."""
        wait(runtime.submit(self._core.flush()))

    def close(self, timeout: float | None = None) -> None:
        """Flushes for `timeout` seconds, or `send_timeout`. Raises DeliveryError for the records left."""
        wait(
            runtime.submit(self._core.close(self._core.session.send_timeout if timeout is None else timeout))
        )

    def __enter__(self) -> Producer[T]:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        session = self._core.session
        self.close(None if kind is None else min(session.shutdown_timeout, session.send_timeout))


class Delivery(DeliveryHandle):
    """The future outcome of one record of a producer."""

    __slots__ = ()

    def result(self) -> Receipt:
        """Waits up to `send_timeout` for the receipt, or raises the record's error."""
        batch, index = self._place
        if not batch.is_settled:
            wait(runtime.submit(self._producer.wait_for(batch)))
        return batch.receipt(index)
