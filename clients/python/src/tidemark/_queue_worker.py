"""The worker of a queue. It keeps each job until the broker has confirmed its result, through any resume."""

from __future__ import annotations

import asyncio
import time
import traceback
from concurrent.futures import Future
from typing import Any

from ._connections import MAX_MESSAGE_BYTES
from ._data import serialize, to_json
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
from ._handlers import Handler, describe
from ._job import Job
from ._job_calls import JobCalls
from ._job_info import ChildJob
from ._middleware import Incoming
from ._options import milliseconds
from ._queue import QueueCore
from ._records import clip
from ._runtime import runtime
from ._streams import MUTUAL_LIVENESS
from ._visit import Visit
from ._worker import WorkerCore
from .v1 import queues_pb2 as pb

UPDATE_BYTES = 1024 * 1024
UPDATE_ENTRIES = 1000
MAX_RESULT_BYTES = 15 * 1024 * 1024
MAX_FOLLOW_UPS = 10_000
MAX_FOLLOW_UP_HEADERS = 50_000
MAX_STACK_CHARACTERS = 5461
REPORT_SECONDS = 0.1
# A broker of version 0.1.0 does not say how long it holds jobs. This is half of its default lock duration.
DEFAULT_HOLD_SECONDS = 15.0
WATCH_SECONDS = 0.25


class _Attempt(Visit):
    """The visit for one job. It is also the job's link to the worker."""

    def __init__(self, worker: QueueWorker, id: str) -> None:
        super().__init__(worker._handler)
        self.id = id
        self.has_begun = False
        self.outcome: pb.JobResult | None = None
        self._worker = worker

    def report(self, report: pb.JobReport) -> None:
        runtime.loop.call_soon_threadsafe(self._worker._on_report, report)

    def children(self, id: str) -> Future[list[ChildJob]]:
        return self._worker._session.submit(JobCalls(self._worker._queue).children(id))


class QueueWorker(WorkerCore):
    def __init__(
        self, queue: QueueCore, handler: Handler, concurrency: int, max_processing_time: float
    ) -> None:
        super().__init__(queue.session, handler, pb.ProcessJobsResponse, f"the worker of {queue.name}")
        require_range("concurrency", concurrency, 1, 1000)
        require_range("max_processing_time", max_processing_time, 0.001, 7 * 86_400)
        self._queue = queue
        self._concurrency = concurrency
        self._max_processing_time = max_processing_time
        self._hold_seconds = DEFAULT_HOLD_SECONDS
        self._last_held_at = 0.0
        """When the last accepted stream that has broken had its last message."""
        self._watch_timer: asyncio.TimerHandle | None = None
        self._is_paused = False
        self._attempts: dict[bytes, _Attempt] = {}
        self._results: dict[bytes, pb.JobResult] = {}
        self._unsent: list[pb.JobResult] = []
        self._reports: dict[bytes, pb.JobReport] = {}

    def set_paused(self, is_paused: bool, partitions: tuple[int, ...]) -> None:
        if partitions:
            raise invalid("the worker of a queue cannot pause single partitions; name none")
        self._is_paused = is_paused
        runtime.loop.call_soon_threadsafe(self._apply_pauses)

    def _slots(self) -> int:
        return 0 if self._is_stopping or self._is_paused or self._is_clogged else self._concurrency

    def _apply_pauses(self) -> None:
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

    def _describe(self, job: Job[Any]) -> Incoming:
        return Incoming("job", self._queue.name, None, [job])

    def _on_break(self) -> None:
        self._last_held_at = self._held_at()
        self._unsent = list(self._results.values())

    def _on_stop(self) -> None:
        self._apply_pauses()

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
            max_processing_ms=milliseconds(self._max_processing_time),
            max_message_bytes=MAX_MESSAGE_BYTES,
            liveness=MUTUAL_LIVENESS,
            request_hold=True,
            resume=resume if self._token else None,
        )
        return pb.ProcessJobsRequest(start=start)

    def _on_response(self, response: pb.ProcessJobsResponse) -> None:
        match response.WhichOneof("kind"):
            case "started":
                self._token, self._is_accepted = response.started.resume_token, True
                self._hold_seconds = response.started.hold_ms / 1000 or DEFAULT_HOLD_SECONDS
            case "job" if not self._is_leaving:
                attempt = self._attempts[response.job.delivery_id] = _Attempt(self, response.job.id)
                self._spawn(self._process(response.job, attempt))
                if self._watch_timer is None:
                    self._watch()
            case "confirmed":
                for result in response.confirmed.results:
                    self._results.pop(result.delivery_id, None)
                    if result.HasField("error"):
                        log.error("%s: a result was refused: %s", self._subject, result.error.message)
                    if result.duplicate_jobs:
                        log.warning("%s: follow-up jobs with taken IDs were dropped", self._subject)
            case "lost" if lost := self._attempts.get(response.lost.delivery_id):
                self._lose(lost, response.lost.reason)
            case "warning":
                log.warning("%s: %s: %s", self._subject, response.warning.name, response.warning.message)

    def _lose(self, attempt: _Attempt, reason: str) -> None:
        if not attempt.is_lost:
            log.warning("%s has lost the job %s: %s", self._subject, attempt.id, reason)
            attempt.interrupt()

    def _held_at(self) -> float:
        """The heartbeats of a broker that has not accepted the worker yet renew no lock."""
        return self._series.heard_at if self._is_accepted else self._last_held_at

    def _watch(self, was_silent: bool = False) -> None:
        """Stops the handlers of a worker that is cut off, before other workers can get their jobs.

        Silence must be seen twice, because a process that was paused has not read its messages yet.
        """
        silence, interval = time.monotonic() - self._held_at(), min(WATCH_SECONDS, self._hold_seconds / 8)
        is_silent = silence >= self._hold_seconds - 2 * interval
        if is_silent and was_silent:
            for attempt in self._attempts.values():
                self._lose(attempt, f"no broker has renewed its lock for {silence:.1f} s")
        self._watch_timer = (
            runtime.loop.call_later(interval, self._watch, is_silent) if self._attempts else None
        )

    async def _process(self, message: pb.DeliveredJob, attempt: _Attempt) -> None:
        job: Job[Any] = Job(message, self._queue.deserializer, attempt)
        limit = _own_time_limit(message) or self._max_processing_time
        result = pb.JobResult(released=pb.ReleaseJob())
        try:
            await self._supervise(attempt, self._call_handler(job, attempt), limit, job)
            if attempt.has_timed_out and attempt.has_begun:
                result = self._failure(job, TimeoutError(f"the time limit of {limit:g} s has passed"))
            elif attempt.outcome and not attempt.is_lost:
                if attempt.outcome.HasField("completed"):
                    for target in job.transaction._targets.values():
                        await target.ensure()
                result = attempt.outcome
        except TidemarkError as error:
            result = self._failure(job, error)
        finally:
            job.transaction._has_ended = True
            del self._attempts[message.delivery_id]
            result.delivery_id = message.delivery_id
            self._results[message.delivery_id] = result
            if not self._unsent:
                runtime.loop.call_soon(self._flush)
            self._unsent.append(result)

    async def _call_handler(self, job: Job[Any], attempt: _Attempt) -> None:
        """Runs in the handler's thread or loop. A job that gets no outcome is released."""
        try:
            if self._may_call_handler() and not self._is_paused and not attempt.is_lost:
                attempt.has_begun = True
                result = attempt.run.context.run(attempt.function, job)
                attempt.outcome = _completion(job, await attempt.run.resolve(result))
        except Postpone as postpone:
            attempt.outcome = pb.JobResult(released=pb.ReleaseJob(delay_ms=milliseconds(postpone.delay)))
        except BaseException as error:
            if not self._is_interruption(error) and not attempt.is_lost:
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


def _own_time_limit(job: pb.DeliveredJob) -> float | None:
    """Returns the job's own `timeout`, which replaces the worker's limit even if it is longer."""
    if job.timeout_ms:
        return job.timeout_ms / 1000
    # A broker of version 0.1.0 sends the limit only in the header in which it is stored.
    stored = [each.value for each in job.headers if each.key == "tidemark.job.timeout"]
    return int(stored[0]) / 1000 if stored and stored[0].isdigit() else None


def _completion(job: Job[Any], value: object) -> pb.JobResult:
    """Builds a result that cannot end the stream. Another attempt would only repeat the job's effects."""
    completion = job.transaction._completion
    try:
        completion.value = b"" if value is None else serialize(to_json, value) or b""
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
