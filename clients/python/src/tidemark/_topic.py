"""Creates a topic, sends single records to it and reads it."""

from __future__ import annotations

import contextlib
import uuid
from collections.abc import AsyncGenerator, Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from concurrent.futures import Future
from typing import Any, Literal, TypeVar

from ._connections import MAX_MESSAGE_BYTES
from ._data import Deserializer, bytes_or_json, record_value
from ._errors import (
    ConflictError,
    NotFoundError,
    PermissionDeniedError,
    TidemarkError,
    UnavailableError,
    invalid,
    log,
    network_error,
)
from ._middleware import Sends
from ._options import Serializer, Start, require_text
from ._records import Receipt, new_record, start_position, to_receipt
from ._session import Session
from ._streams import BROKER_LIVENESS, StreamSeries
from ._typed_json import choose_deserializer
from .v1 import admin_pb2 as admin
from .v1 import records_pb2 as pb
from .v1.types_pb2 import ACKS_ALL, ACKS_LEADER, ACKS_NONE

T = TypeVar("T")

_ACKS = {"all": ACKS_ALL, 1: ACKS_LEADER, 0: ACKS_NONE}


class TopicCore:
    """A topic with its options. Coroutines run in the library's loop, and other methods in any thread."""

    def __init__(
        self,
        session: Session,
        name: str,
        *,
        type: Any = None,
        deserializer: Deserializer | None = None,
        acks: Literal["all", 0, 1] = "all",
        partitions: int = 0,
        replication_factor: int = 0,
        configs: Mapping[str, str | int] | None = None,
        serializer: Serializer = bytes_or_json,
    ) -> None:
        if acks not in _ACKS:
            raise invalid(f"acks is {acks!r}; use 'all', 1 or 0")
        self.session = session
        self.name = session.qualify(name)
        self.acks = _ACKS[acks]
        self.serializer = serializer
        self.deserializer = choose_deserializer(type, deserializer)
        self._creation = admin.CreateTopicRequest(
            topic=self.name,
            partition_count=partitions,
            replication_factor=replication_factor,
            configs={name: str(value) for name, value in (configs or {}).items()},
        )

    async def create(self) -> None:
        deadline = self.session.deadline()
        # A list needs neither the controller nor the leaders, so it is fast during a failover.
        query = admin.ListTopicsRequest(prefix=self.name, page_size=1)
        found = await self.session.call(query, admin.ListTopicsResponse, deadline)
        if found.topics and found.topics[0].topic == self.name:
            actual, wanted = found.topics[0].partition_count, self._creation.partition_count
            if actual < wanted:
                text = "%s already exists with %d of the %d partitions; use `tidemark topic add-partitions`"
                log.warning(text, self.name, actual, wanted)
            return
        try:
            await self.session.call(self._creation, admin.CreateTopicResponse, deadline, "in turn")
        except ConflictError as error:
            if error.name != "TOPIC_ALREADY_EXISTS":
                raise

    async def ensure(self, deadline: float = 0) -> None:
        """Creates the topic on first use. Tries for `send_timeout`, and again if the deadline allows it."""
        while True:
            try:
                return await self.session.declare_once(self.name.encode(), self._create_if_permitted)
            except UnavailableError:
                if deadline < self.session.deadline():
                    raise

    async def _create_if_permitted(self) -> None:
        # The call that uses the topic gives better advice, because it names the permission that it needs.
        with contextlib.suppress(PermissionDeniedError):
            await self.create()

    def forget(self) -> None:
        self.session.forget_declaration(self.name.encode())

    def new_record(self, data: object, options: Mapping[str, Any], sends: Sends) -> pb.NewRecord:
        options = sends.begin("record", self.name, data, options)
        return new_record(record_value(self.serializer, data), **options)

    @contextlib.contextmanager
    def sending(
        self, data: object, *, id: str | uuid.UUID | None = None, partition: int | None = None, **options: Any
    ) -> Iterator[Future[Receipt]]:
        """Starts a send. The block waits for it, so that the middleware ends in the caller's thread."""
        with Sends(self.session.middleware) as sends:
            record = self.new_record(data, options, sends)
            future = self.session.submit_write(self.store(record, id, self.session.deadline(), partition))
            yield future
            sends.end([future.result()])

    async def store(
        self, record: pb.NewRecord, id: str | uuid.UUID | None, deadline: float, partition: int | None = None
    ) -> Receipt:
        record.id = require_text("id", id) or uuid.uuid4().hex
        request = pb.ProduceRecordsRequest(
            topic=self.name, partition=partition, records=[record], acks=self.acks
        )
        response = await write_to(
            [self], deadline, lambda: self.session.call(request, pb.ProduceRecordsResponse, deadline)
        )
        return to_receipt(response.receipts[0])

    async def read(
        self,
        *,
        start: Start = "earliest",
        follow: bool = False,
        partitions: Sequence[int] = (),
        limit: int = 0,
    ) -> AsyncGenerator[Sequence[pb.ReceivedRecord], None]:
        """Yields the records of each message, and resumes behind the last one after a failure."""
        request = pb.ReadRecordsRequest(
            topic=self.name,
            partitions=partitions,
            start=start_position(start),
            limit=limit,
            follow=follow,
            max_message_bytes=MAX_MESSAGE_BYTES,
            liveness=BROKER_LIVENESS,
        )
        subject = f"the reader of {self.name}"
        series = StreamSeries(self.session.connections, pb.ReadRecordsResponse, subject)
        count, is_caught_up = 0, False
        while True:
            try:
                async with series.open(lambda: request) as stream:
                    async for response in stream:
                        request.resume_token = response.resume_token or request.resume_token
                        is_caught_up |= response.HasField("caught_up")
                        log_notice(subject, response)
                        if records := response.records.records:
                            count += len(records)
                            yield records
                    if 0 < limit <= count or (is_caught_up and not follow):
                        return
                    raise network_error("the stream has ended early")
            except TidemarkError as error:
                await series.back_off(error)


async def write_to(topics: Collection[TopicCore], deadline: float, write: Callable[[], Awaitable[T]]) -> T:
    """Creates the topics before a write, and again if it finds that one of them was deleted."""
    for topic in topics:
        await topic.ensure(deadline)
    try:
        return await write()
    except NotFoundError:
        for topic in topics:
            topic.forget()
            await topic.ensure(deadline)
    return await write()


def log_notice(subject: str, response: pb.ReadRecordsResponse | pb.ConsumeRecordsResponse) -> None:
    if response.HasField("warning"):
        log.warning("%s: %s: %s", subject, response.warning.name, response.warning.message)
    elif response.HasField("gap"):
        gap = response.gap
        cause = "deleted" if gap.reason == pb.GAP_REASON_DELETED else "truncated"
        text = "%s jumps from offset %d to %d in partition %d, because records were %s"
        log.warning(text, subject, gap.from_offset, gap.to_offset, gap.partition, cause)
