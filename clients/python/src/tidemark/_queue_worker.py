"""The worker of a queue. It keeps each job until the broker has confirmed its result, through any resume."""

from __future__ import annotations

import asyncio
import traceback
from dataclasses import dataclass
from typing import Any

from ._connections import MAX_MESSAGE_BYTES
from ._errors import (
    NotFoundError,
    Postpone,
    RetryAfter,
    TidemarkError,
    UnrecoverableError,
    invalid,
    log,
    require_range,
)
from ._handlers import Handler, Run, describe
from ._job import Job
from ._options import milliseconds
from ._queue import QueueCore
from ._records import clip, serialize, to_json
from ._runtime import runtime
from ._streams import MUTUAL_LIVENESS
from ._worker import WorkerCore
from .v1 import queues_pb2 as pb

UPDATE_BYTES = 1024 * 1024
UPDATE_ENTRIES = 1000
MAX_RESULT_BYTES = 15 * 1024 * 1024
MAX_FOLLOW_UPS = 10_000
MAX_FOLLOW_UP_HEADERS = 50_000
MAX_STACK_CHARACTERS = 5461
REPORT_SECONDS = 0.1


@dataclass
class _Attempt:
    job: Job[Any]
    run: Run
    outcome: pb.JobResult | None = None


class QueueWorker(WorkerCore):
    def __init__(
        self, queue: QueueCore, handler: Handler, concurrency: int, max_processing_time: float
    ) -> None:
        super().__init__(queue.session, handler, pb.ProcessJobsResponse, f"the worker of {queue.name}")
        require_range("concurrency", concurrency, 1, 1000)
        require_range("max_processing_time", max_processing_time, 0.001, 7 * 86_400)
        self._queue = queue
        self._concurrency = concurrency
        self._max_processing_ms = milliseconds(max_processing_time)
        self._is_paused = False
        self._attempts: dict[bytes, _Attempt] = {}
        self._results: dict[bytes, pb.JobResult] = {}
        self._unsent: list[pb.JobResult] = []
        self._reports: dict[bytes, pb.JobReport] = {}

    def set_paused(self, is_paused: bool, partitions: tuple[int, ...]) -> None:
        if partitions:
            raise invalid("the worker of a queue cannot pause single partitions; name none")
        self._is_paused = is_paused
        runtime.loop.call_soon_threadsafe(self._send_slots)

    def _slots(self) -> int:
        return 0 if self._is_stopping or self._is_paused else self._concurrency

    def _send_slots(self) -> None:
        self._send(pb.WorkerUpdate(slots=self._slots()))

    def _send(self, update: pb.WorkerUpdate) -> None:
        if self._series.current:
            self._series.current.send(pb.ProcessJobsRequest(update=update))

    async def _prepare(self) -> None:
        await self._queue.ensure()

    def _fail(self, error: BaseException) -> None:
        if isinstance(error, NotFoundError):
            self._queue.forget()  # The broker would create it again without its options.
        super()._fail(error)

    def _on_break(self) -> None:
        self._unsent = list(self._results.values())

    def _on_stop(self) -> None:
        self._send_slots()

    def _unconfirmed(self) -> int:
        return len(self._results)

    def _first_request(self) -> pb.ProcessJobsRequest:
        held = [*self._attempts, *self._results]
        resume = pb.WorkerResume(
            resume_token=self._token, stream_number=self._stream_number, delivery_ids=held
        )
        start = pb.WorkerStart(
            queue=self._queue.name,
            slots=self._slots(),
            max_processing_ms=self._max_processing_ms,
            max_message_bytes=MAX_MESSAGE_BYTES,
            liveness=MUTUAL_LIVENESS,
            resume=resume if self._token else None,
        )
        return pb.ProcessJobsRequest(start=start)

    def _on_response(self, response: pb.ProcessJobsResponse) -> None:
        match response.WhichOneof("kind"):
            case "started":
                self._token = response.started.resume_token
            case "job" if not self._is_leaving:
                attempt = _Attempt(
                    Job(response.job, self._queue.deserializer, self._report), Run(self._handler)
                )
                self._attempts[response.job.delivery_id] = attempt
                self._spawn(self._process(response.job.delivery_id, attempt))
            case "confirmed":
                for result in response.confirmed.results:
                    self._results.pop(result.delivery_id, None)
                    if result.HasField("error"):
                        log.error("%s: a result was refused: %s", self._subject, result.error.message)
                    if result.duplicate_jobs:
                        log.warning("%s: follow-up jobs with taken IDs were dropped", self._subject)
            case "lost" if lost := self._attempts.get(response.lost.delivery_id):
                log.warning("%s has lost %r: %s", self._subject, lost.job, response.lost.reason)
                self._interrupt(lost)
            case "warning":
                log.warning("%s: %s: %s", self._subject, response.warning.name, response.warning.message)

    def _interrupt(self, attempt: _Attempt) -> None:
        attempt.job.is_lost = True
        attempt.run.interrupt()

    async def _process(self, delivery_id: bytes, attempt: _Attempt) -> None:
        result = pb.JobResult(released=pb.ReleaseJob())
        try:
            await asyncio.wait([attempt.run.start(self._call_handler(attempt))])
            if attempt.outcome and not attempt.job.is_lost:
                if attempt.outcome.HasField("completed"):
                    for target in attempt.job.transaction._targets.values():
                        await target.ensure()
                result = attempt.outcome
        except TidemarkError as error:
            result = self._failure(attempt.job, error)
        except asyncio.CancelledError:
            self._interrupt(attempt)
            raise
        finally:
            del self._attempts[delivery_id]
            result.delivery_id = delivery_id
            self._results[delivery_id] = result
            if not self._unsent:
                runtime.loop.call_soon(self._flush)
            self._unsent.append(result)

    async def _call_handler(self, attempt: _Attempt) -> None:
        """Runs in the handler's thread or loop. A job that gets no outcome is released."""
        job = attempt.job
        try:
            if self._may_call_handler() and not self._is_paused and not job.is_lost:
                attempt.outcome = _completion(job, await attempt.run.resolve(self._handler.function(job)))
        except Postpone as postpone:
            attempt.outcome = pb.JobResult(released=pb.ReleaseJob(delay_ms=milliseconds(postpone.delay)))
        except BaseException as error:
            if not self._is_interruption(error) and not job.is_lost:
                attempt.outcome = self._failure(job, error)
        finally:
            job.transaction._has_ended = True

    def _failure(self, job: Job[Any], error: BaseException) -> pb.JobResult:
        is_final = job.is_last_attempt or isinstance(error, UnrecoverableError)
        outlook = "gets no other attempt" if is_final else "will be retried"
        log.warning("%s: %r has failed, and %s", self._subject, job, outlook, exc_info=error)
        stack = "".join(traceback.format_exception(error))[-MAX_STACK_CHARACTERS:]
        failed = pb.FailJob(
            error=describe(error),
            stack=clip(stack, MAX_STACK_CHARACTERS),
            delay_ms=milliseconds(error.delay) if isinstance(error, RetryAfter) else None,
        )
        if isinstance(error, UnrecoverableError):
            failed.unrecoverable = True
        return pb.JobResult(failed=failed)

    def _report(self, report: pb.JobReport) -> None:
        runtime.loop.call_soon_threadsafe(self._on_report, report)

    def _on_report(self, report: pb.JobReport) -> None:
        if report.delivery_id in self._attempts:
            if not self._reports:
                runtime.loop.call_later(REPORT_SECONDS, self._flush)
            self._reports.setdefault(report.delivery_id, pb.JobReport()).MergeFrom(report)

    def _flush(self) -> None:
        if self._series.current is None:
            return
        for report in self._reports.values():
            self._send(pb.WorkerUpdate(reports=[report]))
        update, share = pb.WorkerUpdate(), 0.0
        for result in self._unsent:
            entries = 1 + sum(_count_entries(result.completed))
            own_share = max(result.ByteSize() / UPDATE_BYTES, entries / UPDATE_ENTRIES)
            if update.results and share + own_share > 1:
                self._send(update)
                update, share = pb.WorkerUpdate(), 0.0
            update.results.append(result)
            share += own_share
        if update.results:
            self._send(update)
        self._reports, self._unsent = {}, []


def _completion(job: Job[Any], value: object) -> pb.JobResult:
    """Builds a result that cannot end the stream. Another attempt would only repeat the job's effects."""
    completion = job.transaction._completion
    try:
        completion.value = serialize(to_json, value) or b""
    except TidemarkError as error:
        raise UnrecoverableError(f"the result is not JSON: {error.__cause__}") from error
    size, (count, headers) = completion.ByteSize(), _count_entries(completion)
    if size > MAX_RESULT_BYTES or count > MAX_FOLLOW_UPS or headers > MAX_FOLLOW_UP_HEADERS:
        raise UnrecoverableError(
            f"the result has {size} bytes, {count} follow-ups and {headers} headers; "
            f"the limits are {MAX_RESULT_BYTES}, {MAX_FOLLOW_UPS} and {MAX_FOLLOW_UP_HEADERS}"
        )
    return pb.JobResult(completed=completion)


def _count_entries(completion: pb.CompleteJob) -> tuple[int, int]:
    """Returns the numbers of follow-ups and of their headers."""
    headers = [len(each.job.headers) for each in completion.jobs]
    headers += [len(each.headers) for each in completion.records]
    return len(headers), sum(headers)
