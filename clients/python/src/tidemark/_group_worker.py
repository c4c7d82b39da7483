"""Calls the handler of a group, and deals with its attempts, failures and transactions.

A partition works in turns. Each turn is followed by the acknowledgement or commit of its records, and then
by the report of its failure, if it had one.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Sequence
from functools import partial
from typing import Any, Literal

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
from ._handlers import Handler
from ._middleware import Incoming
from ._options import Backoff, Start, milliseconds
from ._partition import Failure, Partition
from ._producer import ENTRY_BYTES
from ._records import Record, start_position
from ._streams import MUTUAL_LIVENESS
from ._topic import TopicCore
from ._transaction import Output, Transaction, commit
from ._visit import Visit
from .v1 import records_pb2 as pb

Mode = Literal["records", "batches", "transactions"]

TURN_SECONDS: dict[Mode, float] = {"records": 0.02, "batches": 0.02, "transactions": 0.1}
TURN_OUTPUT_BYTES = 1024 * 1024
MAX_DOUBLED_BACKOFF_SECONDS = 3600
# The library enforces the time limit itself. The broker's limit is longer, and only catches a stalled member.
BROKER_LIMIT_MARGIN_SECONDS = 60
# An output topic cannot be created. No record is to blame, and all of them would become dead letters.
TOPIC_OPTION_ERRORS = ("INVALID_CONFIG", "INVALID_PARTITIONS", "INVALID_REPLICATION_FACTOR")


class _Turn(Visit):
    """One visit to the handler's thread or loop, for as many records as fit into a short time.

    The handler's thread notes its progress only here, so an abandoned turn cannot disturb the next one.
    """

    def __init__(self, handler: Handler, attempt: int, *, is_single: bool) -> None:
        super().__init__(handler)
        self.attempt = attempt
        self.is_single = is_single
        self.done = 0
        """The number of records that have succeeded."""
        self.outputs: list[list[Output]] = []
        """What each of those records has sent in its transaction."""
        self.error: BaseException | None = None


class GroupWorker(GroupMember):
    def __init__(
        self,
        topics: Sequence[TopicCore],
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
        session = topics[0].session
        join = pb.ConsumeJoin(
            group=session.qualify(group),
            topics=[topic.name for topic in topics],
            start=start_position(start),
            member=member,
            min_unacknowledged=max(2 * concurrency, max_records),
            processing_timeout_ms=milliseconds(
                min(max_processing_time + BROKER_LIMIT_MARGIN_SECONDS, 86_400)
            ),
            max_message_bytes=MAX_MESSAGE_BYTES,
            liveness=MUTUAL_LIVENESS,
            count_attempts=True,
        )
        if len(topics) > 1 and join.start.HasField("offsets"):
            raise invalid("start has offsets, but there are several topics; use a datetime instead")
        super().__init__(topics, handler, join)
        self._mode = mode
        self._max_processing_time = max_processing_time
        self._max_records = max_records
        self._attempts = attempts
        self._slots = asyncio.Semaphore(concurrency)
        self._delays = retry_delays(backoff, attempts)
        self._dead_letters = DeadLetters(session, dead_letter_topic or f"{group}-dead", join.group)
        if (name := self._dead_letters.topic.name) in self._topics:
            raise invalid(f"the dead-letter topic is {name} itself; set another dead_letter_topic")

    def _describe(self, argument: Record[Any] | list[Record[Any]]) -> Incoming:
        if isinstance(argument, list):
            return Incoming("batch", argument[0].topic, self._join.group, argument)
        return Incoming("record", argument.topic, self._join.group, [argument])

    async def _take_turn(self, partition: Partition) -> None:
        backlog = partition.backlog
        first = backlog.records[0]
        failure, used = partition.failure_of(first), partition.used_attempts(first)
        if used >= self._attempts or (failure and failure.is_final):
            await self._store_dead_letter(partition, used, failure.error if failure else None)
            return
        is_single = first.suspect or used > 0 or first.offset in partition.singles
        turn = _Turn(self._handler, used + 1, is_single=is_single)
        gate = self._session.gate.enter(alone=first.suspect, is_last_attempt=turn.attempt >= self._attempts)
        async with self._slots, gate as is_alone:
            # The wait can be long enough for a pause, a recall or a new stream.
            if not (backlog.records and backlog.records[0] is first and self._is_workable(partition)):
                return
            if is_alone:
                await self._try_suspect(partition, turn)
                return
            done = await self._run_handler(partition, turn)
        await self._conclude(partition, backlog, turn, done)

    async def _try_suspect(self, partition: Partition, turn: _Turn) -> None:
        """Runs a record between two confirmations of the broker, so that a crash is blamed on it alone."""
        backlog = partition.backlog
        record = backlog.hold_first()
        self._report(partition, record, turn.attempt, "begun")
        await self._changes.until(lambda: not partition.report or backlog.is_lost or self._is_stopping)
        done = await self._run_handler(partition, turn) if not backlog.is_lost else 0
        if not backlog.begun and not backlog.is_lost:
            self._report(partition, record, turn.attempt, "postponed")  # The handler was not called.
        await self._conclude(partition, backlog, turn, done)
        self._flush()
        await self._changes.until(
            lambda: (
                not (partition.report or self._unconfirmed()) or not self._is_accepted or self._is_stopping
            )
        )

    async def _store_dead_letter(
        self, partition: Partition, attempts: int, error: BaseException | None
    ) -> None:
        backlog = partition.backlog
        record = backlog.hold_first()
        with_position = partial(self._commit, partition, backlog, 1) if self._mode == "transactions" else None
        await self._dead_letters.store(record, attempts, error, with_position)
        self._end_turn(partition, backlog, 1)

    async def _run_handler(self, partition: Partition, turn: _Turn) -> int:
        """Returns the number of records that have succeeded."""
        backlog = partition.backlog
        backlog.visit = turn
        limit = self._max_processing_time + TURN_SECONDS[self._mode]
        try:
            await self._supervise(turn, self._call_handler(partition, backlog, turn), limit, partition)
        except asyncio.CancelledError:
            self._end_turn(partition, backlog, turn.done)
            raise
        return turn.done

    async def _call_handler(self, partition: Partition, backlog: Backlog, turn: _Turn) -> None:
        """Runs in the handler's thread or loop."""
        if not self._may_call_handler():
            return
        function, run, mode, new_context = turn.function, turn.run, self._mode, self._handler.context.copy
        deserializer, number = self._topics[partition.topic].deserializer, partition.number
        limit, seconds = (1, 0.0) if turn.is_single else (self._max_records, TURN_SECONDS[mode])
        end_at, output_bytes = time.monotonic() + seconds, 0
        transaction = None
        try:
            while not self._is_stopping and not self._pauses.get(number, self._pauses_all):
                if not (messages := backlog.begin(turn, limit)):
                    break
                run.context = context = new_context()
                if mode == "records":
                    result = context.run(function, Record(messages[0], deserializer, turn))
                elif mode == "batches":
                    result = context.run(function, [Record(each, deserializer, turn) for each in messages])
                else:
                    transaction = Transaction()
                    result = context.run(function, Record(messages[0], deserializer, turn), transaction)
                if result is not None:
                    await run.resolve(result)
                if turn.is_lost:
                    break  # The handler may have returned early.
                if transaction:
                    turn.outputs.append(outputs := transaction._end())
                    output_bytes += sum(ENTRY_BYTES + record.ByteSize() for _, record in outputs)
                turn.done += len(messages)
                if time.monotonic() >= end_at or output_bytes >= TURN_OUTPUT_BYTES:
                    break
        except BaseException as error:
            if not self._is_interruption(error):
                turn.error = error
        finally:
            if transaction:
                transaction._end()

    async def _conclude(self, partition: Partition, backlog: Backlog, turn: _Turn, done: int) -> None:
        """Commits or acknowledges the records that have succeeded, and then deals with a failure."""
        failed, error = backlog.begun_after(done), turn.error
        if turn.has_timed_out:
            error = TimeoutError(f"max_processing_time ({self._max_processing_time} s) has passed")
            error.__cause__ = turn.error
        if self._mode == "transactions" and done:
            outputs = [output for each in turn.outputs[:done] for output in each]
            try:
                await self._commit(partition, backlog, done, outputs)
            except InvalidRequestError as refusal:
                if not outputs or refusal.name in TOPIC_OPTION_ERRORS:
                    raise
                failed, done, error = backlog.records[:done], 0, UnrecoverableError(str(refusal))
        self._end_turn(partition, backlog, done)
        if failed and error is not None and not backlog.is_lost:
            self._note_failure(partition, failed, turn, error)

    def _end_turn(self, partition: Partition, backlog: Backlog, done: int) -> None:
        records, origins = backlog.end_turn(done)
        if done and not backlog.is_lost:
            partition.failure = None
            if self._mode != "transactions":
                self._acknowledge(records, origins)

    def _note_failure(
        self, partition: Partition, failed: Sequence[pb.ReceivedRecord], turn: _Turn, error: BaseException
    ) -> None:
        first, attempt = failed[0], turn.attempt
        if isinstance(error, Postpone):
            self._report(partition, first, attempt, "postponed", error.delay)
            self._back_off(partition, error.delay)
            return
        place = f"offset {first.offset} of {partition}"
        if len(failed) > 1:
            # No attempt is used, because it is unknown which record is to blame.
            log.warning(
                "%s repeats %d records from %s singly", self._subject, len(failed), place, exc_info=error
            )
            partition.singles = range(first.offset, failed[-1].offset + 1)
            return
        log.warning("%s: attempt %d has failed at %s", self._subject, attempt, place, exc_info=error)
        is_final = attempt >= self._attempts or isinstance(error, UnrecoverableError)
        partition.failure = Failure((first.offset, first.timestamp_ms), attempt, error, is_final)
        delay = 0 if is_final else error.delay if isinstance(error, RetryAfter) else self._delays[attempt - 1]
        self._report(partition, first, attempt, "timed_out" if turn.is_abandoned else "failed", delay)
        if not is_final:
            self._back_off(partition, delay)

    async def _commit(
        self, partition: Partition, backlog: Backlog, count: int, outputs: Sequence[Output]
    ) -> None:
        ids = [record.delivery_id for record in backlog.records[:count]]
        while True:
            await self._changes.until(lambda: self._is_accepted or self.error)
            if backlog.is_lost or not self._is_accepted:
                return
            consumed = pb.ConsumedRecords(resume_token=self._token, delivery_ids=ids)
            try:
                await commit(self._session, pb.CommitTransactionRequest(consumed=consumed), outputs, math.inf)
                return
            except AbortedError as error:
                # If the worker has resumed meanwhile, it may still own the records under its new token.
                if self._is_accepted and self._token == consumed.resume_token:
                    if not backlog.is_lost:
                        self._start_over(partition, error.name, error.message)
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
