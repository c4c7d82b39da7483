"""The batching producer.

The application's thread appends records to the open batch, and wakes the loop only once for each batch.
A write that was sent never changes while its stream can resume, because the broker knows it by its position.
"""

from __future__ import annotations

import asyncio
import sys
import threading
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Any

from ._data import bytes_or_json, record_value
from ._errors import (
    DeliveryError,
    FailedRecord,
    InvalidRequestError,
    TidemarkError,
    UnavailableError,
    closed,
    from_item,
    log,
    require_range,
    timed_out,
)
from ._exit import drain_producers
from ._hosts import call_when_celery_child_exits
from ._middleware import Sends
from ._options import RecordOptions, known, to_utf8
from ._process import Process
from ._records import Receipt, new_record, to_receipt
from ._runtime import Changes, first_of, runtime
from ._session import CLEANUP_SECONDS
from ._streams import BROKER_LIVENESS, Stream, StreamSeries
from ._topic import TopicCore
from .v1 import records_pb2 as pb

BUFFER_BYTES = 8 * 1024 * 1024
BATCH_BYTES = 512 * 1024
# Each record and header counts with this overhead, which also limits their number in a batch.
ENTRY_BYTES = 64
LINGER_SECONDS = 0.002
LONE_WRITE_BYTES = 4 * 1024 * 1024
WINDOW_WRITES = 16


class Batch:
    """The outcomes of records that were collected together."""

    def __init__(self) -> None:
        self.count = 0
        self.size = 0
        self.is_settled = False
        self.receipts: Sequence[pb.RecordReceipt] = ()
        """The receipts of all records, if a single write has stored them."""
        self.outcomes: dict[int, pb.RecordReceipt | TidemarkError] = {}
        """The outcomes by index in all other cases."""
        self.sends: list[tuple[int, Sends]] = []
        """The records whose middleware still waits for their outcome, by index."""

    def outcome(self, index: int) -> Receipt | TidemarkError:
        outcome = self.receipts[index] if self.receipts else self.outcomes[index]
        return outcome if isinstance(outcome, TidemarkError) else to_receipt(outcome)

    def receipt(self, index: int) -> Receipt:
        if isinstance(outcome := self.outcome(index), TidemarkError):
            raise outcome
        return outcome

    def end_sends(self) -> None:
        for index, sends in self.sends:
            sends.end([self.outcome(index)])


class Write:
    """A request with the records of a batch, or with some of them after a refusal."""

    def __init__(self, topic: str, batch: Batch, indexes: Sequence[int] = ()) -> None:
        self.batch = batch
        self.request = pb.ProduceRecordStreamRequest(write=pb.TopicRecords(topic=topic))
        self.records = self.request.write.records
        self._indexes = indexes

    def index_in_batch(self, position: int) -> int:
        return self._indexes[position] if self._indexes else position

    def part(self, positions: Sequence[int]) -> Write:
        part = Write(self.request.write.topic, self.batch, [self.index_in_batch(at) for at in positions])
        part.records.extend(self.records[at] for at in positions)
        return part


class ProducerCore:
    """Stores the records of one topic in order. Only `append` runs outside the library's loop."""

    def __init__(self, topic: TopicCore, buffer_bytes: int) -> None:
        self.session = topic.session
        self._middleware = topic.session.middleware
        self._topic = topic
        self._buffer_bytes = require_range("buffer_bytes", buffer_bytes, 1, 2**40)
        self.subject = f"the producer of {topic.name}"
        self._series = StreamSeries(self.session.connections, pb.ProduceRecordStreamResponse, self.subject)
        self._changes = Changes()
        self._has_ended = asyncio.Event()
        self._owner: Process | None = None
        """The process that has sent the first record."""
        self._lock = threading.RLock()  # It guards the next six fields.
        self._open: Write | None = None
        self._queued: deque[Write] = deque()
        self._unsettled: deque[Batch] = deque()
        self._used_bytes = 0
        self._is_closed = False
        self._running: Future[None] | None = None
        self._sent: deque[Write] = deque()
        self._token = b""
        self._writable: Stream[pb.ProduceRecordStreamResponse] | None = None
        self._failures: list[FailedRecord] = []
        self._failed_count = self._failed_bytes = 0

    def _append_through_middleware(self, data: object, key: Any, options: Any) -> tuple[Batch, int] | None:
        # The middleware must see each record once, so the buffer is checked before it and not again.
        if self._used_bytes >= self._buffer_bytes and not self._is_closed:
            return None
        with Sends(self._middleware) as sends:
            changed = dict(sends.begin("record", self._topic.name, data, {"key": key, **options}))
            return self.append(data, changed.pop("key"), changed, sends)

    def append(
        self, data: object, key: Any, options: Any, sends: Sends | None = None
    ) -> tuple[Batch, int] | None:
        """Returns the batch and index of the added record, or None if the buffer is full."""
        if self._middleware and not sends:
            return self._append_through_middleware(data, key, options)
        if self._owner and self._owner.may_be_inherited:
            runtime.require_own(self._owner, "producer")
        serializer = self._topic.serializer
        value = (
            data if type(data) is bytes and serializer is bytes_or_json else record_value(serializer, data)
        )
        if isinstance(key, str):
            key = key.encode() if key.isascii() else to_utf8("key", key)
        # Anything unusual is validated first, because a failed `add` would leave an empty record behind.
        if options or type(value) is not bytes or not (key is None or type(key) is bytes):
            record = new_record(value, key, **known(options, RecordOptions))
            size = record.ByteSize() + ENTRY_BYTES * (1 + len(record.headers))
        else:
            record, size = None, ENTRY_BYTES + len(value) + (len(key) if key else 0)
        with self._lock:
            if self._is_closed:
                raise closed("producer")
            if self._used_bytes >= self._buffer_bytes and not sends:
                return None
            write = self._open
            if write is None or write.batch.size + size > BATCH_BYTES:
                write = self._open_batch()
            batch, records = write.batch, write.records
            batch.size += size
            self._used_bytes += size
            if record is None:
                records.add(key=key, value=value)
            else:
                records.append(record)
            if sends:
                batch.sends.append((len(records) - 1, later := Sends(())))
                later.adopt(sends)
            return batch, len(records) - 1

    def _open_batch(self) -> Write:
        runtime.require_own(self._owner, "producer")
        if self._owner is None:
            self._running, self._owner = self.session.submit(self._run()), runtime.process
            self.session.producers.add(self)
            call_when_celery_child_exits(drain_producers)
        write = Write(self._topic.name, Batch())
        # Ctrl-C can interrupt any call, but not the three assignments. The loop waits for the lock meanwhile.
        self._owner.call_soon(self._owner.loop.call_later, LINGER_SECONDS, self._send_queued)
        self._queued += [write]
        self._unsettled += [write.batch]
        self._open = write
        return write

    async def wait_for_room(self) -> None:
        await self._require(lambda: self._used_bytes < self._buffer_bytes, "this record was not added")

    async def wait_for(self, batch: Batch) -> None:
        await self._require(lambda: batch.is_settled, "it keeps trying")

    async def flush(self) -> None:
        runtime.require_own(self._owner, "producer")  # The lock below may be held for ever in a child.
        await self._require(self._settled_so_far(), "it keeps trying")
        self._report_failures()

    async def drain(self, timeout: float) -> bool:
        self._send_queued()
        return await first_of(self._changes.until(self._settled_so_far()), timeout=timeout)

    def unconfirmed(self) -> int:
        return sum(len(write.records) for write in (*self._sent.copy(), *self._queued.copy()))

    def abandon(self) -> None:
        """Ends a producer that was dropped, once its records are stored. Any thread may call this."""

        async def end() -> None:
            await self._changes.until(self._settled_so_far())
            await self._end(CLEANUP_SECONDS)
            if not self._failures:  # Otherwise the client's `close` raises them.
                self.session.producers.discard(self)

        if self._owner is runtime.process and not self._is_closed and not sys.is_finalizing():
            runtime.submit(end())

    async def close(self, timeout: float) -> None:
        if self._owner not in (None, runtime.process):
            return  # A forked child is leaving its parent's `with` block.
        await self._end(timeout)
        self.session.producers.discard(self)
        self._report_failures()

    async def _end(self, timeout: float) -> None:
        with self._lock:
            self._is_closed = True
        if await self.drain(timeout) and self._writable:
            # With `acks=0`, the broker may still be forwarding records, so the stream must end normally.
            self._writable.finish()
            await first_of(self._changes.until(lambda: not self._writable), timeout=CLEANUP_SECONDS)
        self._has_ended.set()
        if self._running:
            await asyncio.shield(asyncio.wrap_future(self._running))
        self._fail_all(self._timeout("they may or may not be stored"))

    def _settled_so_far(self) -> Callable[[], bool]:
        with self._lock:
            batches = list(self._unsettled)
        return lambda: all(batch.is_settled and not batch.sends for batch in batches)

    async def _require(self, condition: Callable[[], bool], consequence: str) -> None:
        runtime.require_own(self._owner, "producer")
        self._send_queued()
        if not await first_of(self._changes.until(condition), timeout=self.session.send_timeout):
            raise self._timeout(consequence)

    def _timeout(self, consequence: str) -> UnavailableError:
        cause = self._series.retries.cause
        text = f"{self.subject} has records that were not confirmed in time, and {consequence}"
        return UnavailableError(cause.name, f"{text}: {cause.message}") if cause else timed_out(text)

    async def _run(self) -> None:
        streams = asyncio.create_task(self._run_streams())
        await self._has_ended.wait()
        streams.cancel()
        await asyncio.wait([streams])

    async def _run_streams(self) -> None:
        while True:
            await self._changes.until(lambda: self._queued or self._sent)
            try:
                try:
                    await self._topic.ensure()
                    async with self._series.open(self._start_request) as stream:
                        await self._serve(stream)
                except TidemarkError as error:
                    await self._series.back_off(error)
            except TidemarkError as error:
                self._topic.forget()
                self._give_up(error)
            except Exception as error:
                self._fail_all(TidemarkError("UNKNOWN_SERVER_ERROR", f"the library has failed: {error!r}"))

    def _start_request(self) -> pb.ProduceRecordStreamRequest:
        start = pb.ProducerStart(topics=[self._topic.name], acks=self._topic.acks, liveness=BROKER_LIVENESS)
        if self._token:
            start.resume_token, start.resend_count = self._token, len(self._sent)
        return pb.ProduceRecordStreamRequest(start=start)

    async def _serve(self, stream: Stream[pb.ProduceRecordStreamResponse]) -> None:
        """Runs a stream. Returns if it has refused a record, so that a new one stores the other records."""
        skipped: list[Write] = []
        has_refused = False
        try:
            async for response in stream:
                if response.HasField("started"):
                    self._token, self._writable = response.started.resume_token, stream
                    for write in self._sent:
                        stream.send(write.request)
                elif response.HasField("result") and self._sent:
                    self._token = response.result.resume_token
                    self._series.retries.reset()
                    if not self._apply(self._sent.popleft(), response.result.receipts, skipped):
                        has_refused, self._writable = True, None
                self._send_queued()
        except TidemarkError as error:
            is_invalid = isinstance(error, InvalidRequestError)
            if is_invalid and self._writable and self._sent:
                skipped += self._split(self._sent.popleft(), error)
            elif not has_refused:
                raise
            elif not is_invalid:
                self._fail_sent(error)
            skipped += self._sent
            self._sent.clear()
            self._token = b""
        finally:
            self._writable = None
            with self._lock:
                self._queued.extendleft(reversed(skipped))
            self._changes.notify()

    def _send_queued(self) -> None:
        with self._lock:
            while self._writable and self._queued and self._may_send(self._queued[0]):
                write = self._take()
                if write.records:
                    self._sent.append(write)
                    self._writable.send(write.request)
                else:  # Ctrl-C has interrupted `append`.
                    self._settle(write.batch)
        self._changes.notify()

    def _may_send(self, write: Write) -> bool:
        # The open batch keeps growing while the broker is busy. A huge record travels alone, because a
        # message above the broker's limit leaves the outcome of the other writes unknown.
        largest = max(each.batch.size for each in (write, *self._sent))
        limit = 2 if write is self._open else WINDOW_WRITES
        return not self._sent or (len(self._sent) < limit and largest <= LONE_WRITE_BYTES)

    def _take(self) -> Write:
        write = self._queued.popleft()
        if write is self._open:
            self._open = None
        write.batch.count = write.batch.count or len(write.records)
        return write

    def _apply(self, write: Write, receipts: Sequence[pb.RecordReceipt], skipped: list[Write]) -> bool:
        """Notes the result of a write, and returns whether all its records are stored."""
        is_stored = not any([receipt.HasField("error") for receipt in receipts])
        if is_stored and len(receipts) == write.batch.count:
            write.batch.receipts = receipts
        else:
            again = []
            for position, receipt in enumerate(receipts):
                if not receipt.HasField("error"):
                    write.batch.outcomes[write.index_in_batch(position)] = receipt
                elif receipt.error.name == "OPERATION_NOT_ATTEMPTED":
                    again.append(position)
                else:
                    self._fail(write.part([position]), from_item(receipt.error))
            if again:
                skipped.append(write.part(again))
        self._settle(write.batch)
        return is_stored

    def _split(self, write: Write, error: TidemarkError) -> list[Write]:
        """Halves a write that is invalid as a whole, until the invalid record fails alone."""
        count = len(write.records)
        if count > 1:
            return [write.part(range(count // 2)), write.part(range(count // 2, count))]
        self._fail(write, error)
        return []

    def _give_up(self, error: TidemarkError) -> None:
        """Handles a final error. If the token may be its cause, the unsent records get a new stream."""
        if self._token:
            self._fail_sent(error)
        else:
            self._fail_all(error)

    def _fail_all(self, error: TidemarkError) -> None:
        with self._lock:
            while self._queued:
                self._sent.append(self._take())
        self._fail_sent(error)

    def _fail_sent(self, error: TidemarkError) -> None:
        self._token = b""
        while self._sent:
            self._fail(self._sent.popleft(), error)

    def _fail(self, write: Write, error: TidemarkError) -> None:
        log.error("%s has given up on %d record(s): %s", self.subject, len(write.records), error)
        self._failed_count += len(write.records)
        for position, record in enumerate(write.records):
            write.batch.outcomes[write.index_in_batch(position)] = error
            if self._failed_bytes < self._buffer_bytes:
                self._failed_bytes += ENTRY_BYTES + len(record.key) + len(record.value)
                key = record.key if record.HasField("key") else None
                self._failures.append(
                    FailedRecord(key, record.value if record.HasField("value") else None, error)
                )
        self._settle(write.batch)

    def _settle(self, batch: Batch) -> None:
        if not batch.is_settled and (batch.receipts or len(batch.outcomes) == batch.count):
            batch.is_settled = True
            if batch.sends:
                ending = asyncio.wrap_future(runtime.in_thread(batch.end_sends))
                ending.add_done_callback(lambda _: self._retire(batch))
            else:
                self._retire(batch)

    def _retire(self, batch: Batch) -> None:
        with self._lock:
            batch.sends = []
            self._unsettled.remove(batch)
            self._used_bytes -= batch.size
        self._changes.notify()

    def _report_failures(self) -> None:
        if self._failures:
            first = self._failures[0].error
            error = DeliveryError(first.name, f"{self._failed_count} record(s) have failed: {first.message}")
            error.count, error.failures = self._failed_count, self._failures
            self._failures, self._failed_count, self._failed_bytes = [], 0, 0
            raise error
