"""The queue of the blocking interface. `_aio_queue.py` has the same methods."""

from __future__ import annotations

import builtins
from collections.abc import Callable, Coroutine, Iterable
from datetime import datetime
from typing import TYPE_CHECKING, Any, TypeVar, overload
from uuid import UUID

from ._blocking_worker import Worker, handler_of
from ._data import deserialize
from ._handles import QueueHandle
from ._job import Job
from ._job_calls import JobCalls
from ._job_info import CancelOutcome, Cron, JobCounts, JobInfo, JobState
from ._new_jobs import AddedJob, NewJob
from ._options import CronOptions, JobOptions
from ._queue_worker import QueueWorker
from ._typed_json import choose_deserializer
from ._waiting import wait

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")
R = TypeVar("R")


class Queue(QueueHandle[T]):
    """Jobs whose data has the type `T`. Each job goes to one worker."""

    def _read(self, work: Coroutine[Any, Any, R]) -> R:
        return wait(self._core.session.submit(work))

    def _write(self, work: Coroutine[Any, Any, R]) -> R:
        return wait(self._core.session.submit_write(work, is_series=True))

    def create(self) -> None:
        """Creates the queue now unless it exists, and stores its options."""
        self._read(self._core.create())

    def add(self, data: T | None = None, **options: Unpack[JobOptions]) -> AddedJob:
        """Stores a job, and returns its ID. A taken ID is no error, but sets `is_duplicate`.

        It retries for `send_timeout` seconds, and then raises UnavailableError. After that or an
        interruption, the job may or may not be stored. Raises InvalidRequestError for invalid data or
        options.
        """
        with self._core.adding(data, options) as future:
            return wait(future)

    def add_many(self, jobs: Iterable[T | NewJob[T]]) -> builtins.list[AddedJob]:
        """Stores jobs in order, each given as its data or as a NewJob. Raises AddJobsError if some fail."""
        with self._core.adding_many(jobs) as future:
            return wait(future)

    @overload
    def wait(self, id: str | UUID, *, timeout: float | None = None) -> Any: ...
    @overload
    def wait(self, id: str | UUID, *, timeout: float | None = None, type: type[R]) -> R: ...
    def wait(self, id: str | UUID, *, timeout: float | None = None, type: Any = None) -> Any:
        """Waits until a job has ended, and returns its result as JSON values, or as a `type`.

        Raises JobFailedError if the job is dead or cancelled, NotFoundError if it is unknown, and
        WaitTimeoutError after `timeout` seconds. The default is no limit.
        """
        return deserialize(choose_deserializer(type, None), self._read(self._core.wait(id, timeout)))

    def process(
        self, handler: Callable[[Job[T]], object], *, concurrency: int = 1, max_processing_time: float = 3600
    ) -> Worker:
        """Starts a worker for 1 to 1,000 jobs at a time. The handler's result must have a JSON form.

        If the handler raises, the attempt fails, and the job runs again after its backoff until it is dead.
        See also UnrecoverableError, RetryAfter and Postpone. An attempt also fails after
        `max_processing_time` seconds, up to 7 days, unless the job has a `timeout` of its own.
        """
        return Worker(QueueWorker(self._core, handler_of(handler), concurrency, max_processing_time))

    def find(self, id: str | UUID) -> JobInfo[T] | None:
        """Returns the unfinished job with this ID, or else the last one that the queue still remembers."""
        return self._read(JobCalls(self._core).find(id))

    def cancel(self, id: str | UUID) -> CancelOutcome:
        """Cancels an unfinished job for good. A running handler is told, and its result is ignored.

        Returns "cancelled", "finished" if the job was already completed or dead, or "not-found".
        """
        return self._write(JobCalls(self._core).cancel(id))

    def run_now(self, id: str | UUID) -> bool:
        """Ends the delay or backoff of a job. Returns False if no delayed or retrying job has this ID."""
        return self._write(JobCalls(self._core).run_now(id))

    def counts(self) -> JobCounts:
        """Counts the jobs in each state. A missing queue is empty."""
        return self._read(JobCalls(self._core).counts())

    def list(
        self, state: JobState, *, limit: int = 100, after: JobInfo[T] | None = None
    ) -> builtins.list[JobInfo[T]]:
        """Returns up to `limit` (at most 100,000) jobs. Pass the last one as `after` to get the next."""
        return self._read(JobCalls(self._core).jobs(state, limit, after))

    def resend(self, *jobs: str | UUID | JobInfo[T]) -> int:
        """Gives new attempts to dead jobs, which can be named by ID. Returns how many it has resent."""
        return self._write(JobCalls(self._core).resend(jobs))

    def resend_all(self) -> int:
        """Resends all dead jobs. After UnavailableError, some of them may have been resent."""
        return self._write(JobCalls(self._core).resend(None))

    def discard(self, *jobs: str | UUID | JobInfo[T]) -> int:
        """Removes dead jobs, which can be named by ID. Returns how many it has removed."""
        return self._write(JobCalls(self._core).discard(jobs))

    def discard_all(self) -> int:
        """Removes all dead jobs. After UnavailableError, some of them may have been removed."""
        return self._write(JobCalls(self._core).discard(None))

    def cron(
        self,
        name: str,
        expression: str,
        data: T | None = None,
        *,
        time_zone: str = "UTC",
        **options: Unpack[CronOptions],
    ) -> datetime:
        """Lets the brokers add a job whenever the cron expression matches, and returns the next time.

        It replaces the schedule with this name, so every process can call it when it starts. Raises
        InvalidRequestError for an invalid expression or time zone.
        """
        job = self._core.recurring_job(data, options)
        return self._write(JobCalls(self._core).cron(name, expression, time_zone, job))

    def remove_cron(self, name: str) -> bool:
        """Removes a schedule, but not the jobs that it has added. Returns False if there was none."""
        return self._write(JobCalls(self._core).remove_cron(name))

    def crons(self) -> builtins.list[Cron]:
        """Returns the queue's schedules by name."""
        return self._read(JobCalls(self._core).crons())
