"""Calls the handler of a group, and deals with its failures and transactions.

A partition works in turns. A turn is one visit to the handler's thread or loop, for as many records as fit
into a short time, followed by their acknowledgement or commit.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Literal

from ._backlog import Backlog
from ._connections import MAX_MESSAGE_BYTES
from ._dead_letters import DeadLetters
from ._errors import (
    AbortedError,
    InvalidRequestError,
    Postpone,
    RetryAfter,
    UnrecoverableError,
    invalid,
    log,
    require_range,
)
from ._group_member import GroupMember
from ._handlers import Handler, Run
from ._options import Backoff, Start, milliseconds
from ._producer import ENTRY_BYTES
from ._records import Record, start_position
from ._runtime import first_of
from ._streams import MUTUAL_LIVENESS
from ._topic import TopicCore
from ._transaction import Output, Transaction, commit
from .v1 import records_pb2 as pb

Mode = Literal["records", "batches", "transactions"]

TURN_SECONDS: dict[Mode, float] = {"records": 0.02, "batches": 0.02, "transactions": 0.1}
TURN_OUTPUT_BYTES = 1024 * 1024
MAX_DOUBLED_BACKOFF_SECONDS = 3600
# A handler that was cancelled has this long to end, before the broker takes the worker's partitions.
CANCELLATION_SECONDS = 60
# An output topic cannot be created. No record is to blame, and all of them would become dead letters.
TOPIC_OPTION_ERRORS = ("INVALID_CONFIG", "INVALID_PARTITIONS", "INVALID_REPLICATION_FACTOR")


@dataclass
class _Turn:
    attempt: int
    is_single: bool
    outputs: list[Output] = field(default_factory=list)
    error: BaseException | None = None


@dataclass
class _Failure:
    """The last failure in a partition. The timestamp tells its record from one of a recreated topic."""

    offset_and_timestamp: tuple[int, int]
    attempt: int
    error: BaseException
    is_final: bool


class GroupWorker(GroupMember):
    def __init__(
        self,
        topic: TopicCore,
        group: str,
        handler: Handler,
        mode: Mode,
        max_records: int = 1,
        *,
        concurrency: int = 16,
        attempts: int = 5,
        backoff: Backoff = 10,
        dead_letter_topic: str = "",
        start: Start = "earliest",
        max_processing_time: float = 3600,
        member: str = "",
    ) -> None:
        require_range("concurrency", concurrency, 1, 1000)
        require_range("attempts", attempts, 1, 100)
        require_range("max_records", max_records, 1, 10_000)
        require_range("max_processing_time", max_processing_time, 1, 86_400)
        grace = CANCELLATION_SECONDS if handler.is_async else 0
        join = pb.ConsumeJoin(
            group=topic.session.qualify(group),
            topics=[topic.name],
            start=start_position(start),
            member=member,
            min_unacknowledged=max(2 * concurrency, max_records),
            processing_timeout_ms=milliseconds(min(max_processing_time + grace, 86_400)),
            max_message_bytes=MAX_MESSAGE_BYTES,
            liveness=MUTUAL_LIVENESS,
        )
        super().__init__(topic, handler, join)
        self._mode = mode
        self._max_processing_time = max_processing_time
        self._max_records = max_records
        self._slots = asyncio.Semaphore(concurrency)
        self._delays = retry_delays(backoff, attempts)
        self._dead_letters = DeadLetters(topic.session, dead_letter_topic or f"{group}-dead", join.group)
        if self._dead_letters.topic.name == topic.name:
            raise invalid(f"the dead-letter topic is {topic.name} itself; set another dead_letter_topic")
        self._failures: dict[int, _Failure] = {}
        self._suspects: dict[int, range] = {}
        """The offsets that have failed together, and get a turn each to find the cause."""

    async def _take_turn(self, backlog: Backlog) -> None:
        try:
            failure = self._last_failure(backlog)
            if failure and failure.is_final:
                await self._store_dead_letter(backlog, failure)
            else:
                await self._process(backlog)
        finally:
            records, origins = backlog.end_turn()
            if self._mode != "transactions" and not backlog.is_lost:
                self._acknowledge(records, origins)

    def _last_failure(self, backlog: Backlog) -> _Failure | None:
        first, failure = backlog.records[0], self._failures.get(backlog.partition)
        is_current = failure and failure.offset_and_timestamp == (first.offset, first.timestamp_ms)
        return failure if is_current else None

    async def _store_dead_letter(self, backlog: Backlog, failure: _Failure) -> None:
        [record] = backlog.begin(1)
        with_position = partial(self._commit, backlog, 1) if self._mode == "transactions" else None
        await self._dead_letters.store(record, failure.attempt, failure.error, with_position)
        backlog.done = 1
        del self._failures[backlog.partition]

    async def _process(self, backlog: Backlog) -> None:
        async with self._slots:
            if not backlog.records:
                return
            failure = self._last_failure(backlog)
            is_suspect = backlog.records[0].offset in self._suspects.get(backlog.partition, ())
            turn = _Turn(failure.attempt + 1 if failure else 1, is_single=is_suspect or failure is not None)
            await self._run_handler(backlog, turn)
        if backlog.done:
            self._failures.pop(backlog.partition, None)
        failed = backlog.records[backlog.done : backlog.begun]
        if self._mode == "transactions" and backlog.done:
            try:
                await self._commit(backlog, backlog.done, turn.outputs)
            except InvalidRequestError as error:
                if not turn.outputs or error.name in TOPIC_OPTION_ERRORS:
                    raise
                failed, backlog.done = backlog.records[: backlog.done], 0
                turn.error = UnrecoverableError(str(error))
        if turn.error is not None and not backlog.is_lost:
            self._note_failure(failed, turn.attempt, turn.error)

    async def _run_handler(self, backlog: Backlog, turn: _Turn) -> None:
        run = backlog.run = Run(self._handler)
        running = run.start(self._call_handler(backlog, turn, run))
        try:
            if not await first_of(running, timeout=self._max_processing_time + TURN_SECONDS[self._mode]):
                run.interrupt()
                await first_of(running)
                if turn.error is not None:
                    timeout = TimeoutError(f"max_processing_time ({self._max_processing_time} s) has passed")
                    timeout.__cause__, turn.error = turn.error, timeout
        except asyncio.CancelledError:
            run.interrupt()
            raise

    async def _call_handler(self, backlog: Backlog, turn: _Turn, run: Run) -> None:
        """Runs in the handler's thread or loop."""
        function, deserializer, attempt = self._handler.function, self._topic.deserializer, turn.attempt
        limit, seconds = (1, 0.0) if turn.is_single else (self._max_records, TURN_SECONDS[self._mode])
        end_at, output_bytes = time.monotonic() + seconds, 0
        transaction = None
        try:
            while self._may_call_handler() and not self._is_paused(backlog.partition):
                if not (messages := backlog.begin(limit)):
                    break
                if self._mode == "records":
                    result = function(Record(messages[0], deserializer, attempt))
                elif self._mode == "batches":
                    result = function([Record(message, deserializer, attempt) for message in messages])
                else:
                    result = function(
                        Record(messages[0], deserializer, attempt), transaction := Transaction()
                    )
                if result is not None:
                    await run.resolve(result)
                if transaction:
                    outputs = transaction._end()
                    turn.outputs += outputs
                    output_bytes += sum(ENTRY_BYTES + record.ByteSize() for _, record in outputs)
                backlog.done = backlog.begun
                if time.monotonic() >= end_at or output_bytes >= TURN_OUTPUT_BYTES:
                    break
        except BaseException as error:
            if not self._is_interruption(error):
                turn.error = error

    def _note_failure(self, failed: Sequence[pb.ReceivedRecord], attempt: int, error: BaseException) -> None:
        first = failed[0]
        if isinstance(error, Postpone):
            self._back_off(first.partition, error.delay)
            return
        place = f"offset {first.offset} of partition {first.partition}"
        if len(failed) > 1:
            log.warning(
                "%s repeats %d records from %s singly", self._subject, len(failed), place, exc_info=error
            )
            self._suspects[first.partition] = range(first.offset, failed[-1].offset + 1)
            return
        log.warning("%s: attempt %d has failed at %s", self._subject, attempt, place, exc_info=error)
        is_final = attempt > len(self._delays) or isinstance(error, UnrecoverableError)
        self._failures[first.partition] = _Failure(
            (first.offset, first.timestamp_ms), attempt, error, is_final
        )
        if not is_final:
            delay = error.delay if isinstance(error, RetryAfter) else self._delays[attempt - 1]
            self._back_off(first.partition, delay)

    async def _commit(self, backlog: Backlog, count: int, outputs: Sequence[Output]) -> None:
        ids = [record.delivery_id for record in backlog.records[:count]]
        while True:
            await self._changes.until(lambda: self._has_joined or self.error)
            if backlog.is_lost or not self._has_joined:
                return
            consumed = pb.ConsumedRecords(resume_token=self._token, delivery_ids=ids)
            try:
                await commit(self._session, pb.CommitTransactionRequest(consumed=consumed), outputs, math.inf)
                return
            except AbortedError as error:
                # If the worker has resumed meanwhile, it may still own the records under its new token.
                if self._has_joined and self._token == consumed.resume_token:
                    self._start_over(backlog, error.name, error.message)
                    return


def retry_delays(backoff: Backoff, attempts: int) -> list[float]:
    """Returns the seconds before the second and each later attempt."""
    if not isinstance(backoff, Sequence):
        limit = max(backoff, MAX_DOUBLED_BACKOFF_SECONDS)
        backoff = [min(backoff * 2**failures, limit) for failures in range(attempts)]
    if not backoff:
        raise invalid("backoff is an empty list; pass at least one delay")
    delays = [require_range("backoff", delay, 0, 7 * 86_400) for delay in backoff]
    return (delays + delays[-1:] * attempts)[: attempts - 1]
