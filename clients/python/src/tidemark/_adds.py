"""Stores jobs in as few calls as possible, and repeats calls without storing a job twice.

Everything here runs in the library's loop.
"""

from __future__ import annotations

import asyncio
import time
import uuid
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from ._calls import Repeat
from ._connections import Retries
from ._errors import InvalidRequestError, TidemarkError, from_item, timed_out
from ._new_jobs import AddedJob
from ._runtime import first_of
from .v1 import queues_pb2 as pb
from .v1.types_pb2 import ItemError

if TYPE_CHECKING:
    from ._session import Session

Outcome = AddedJob | TidemarkError
_Waiting = tuple[pb.NewJob, "asyncio.Future[Outcome]"]

# Each job and header counts with this overhead, which keeps a call below the broker's 10,000 jobs.
ENTRY_BYTES = 128
CALL_BYTES = 1024 * 1024
# The next call starts after this time at the latest, so that one slow partition does not delay all adds.
SHARE_SECONDS = 0.25


class Adds:
    """The adds of one client."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._waiting: dict[str, list[_Waiting]] = {}
        """The jobs for the next call, for each queue that has a call under way."""
        self._tasks: set[asyncio.Task[None]] = set()

    async def add(self, queue: str, job: pb.NewJob) -> AddedJob:
        """Stores a job at once, or in one call with the others that arrive during the current call."""
        if queue not in self._waiting:
            self._waiting[queue] = []
            self._keep(asyncio.create_task(self._serve(queue)))
        future: asyncio.Future[Outcome] = asyncio.get_running_loop().create_future()
        self._waiting[queue].append((job, future))
        if isinstance(outcome := await future, TidemarkError):
            raise outcome
        return outcome

    async def add_many(self, queue: str, jobs: Sequence[pb.NewJob]) -> list[Outcome]:
        """Makes its calls one after the other, because jobs with the same key must keep their order."""
        outcomes: list[Outcome] = []
        deadline = self._session.deadline()
        for part in _parts(jobs):
            outcomes += await self._store(queue, jobs[part], deadline)
            if any(isinstance(each, AddedJob) for each in outcomes[part]):
                deadline = self._session.deadline()
        return outcomes

    async def add_flow(self, request: pb.AddFlowRequest) -> AddedJob:
        """Stores a flow. A hedged copy would compete with the attempt that is still running."""
        root, deadline = request.jobs[0].job, self._session.deadline()
        root.retry_id = uuid.uuid4().hex
        try:
            response = await self._session.call(request, pb.AddFlowResponse, deadline, "in turn")
        except InvalidRequestError as error:
            if not _is_from_old_broker(error):
                raise
            root.id, root.retry_id = root.id or root.retry_id, ""
            response = await self._session.call(request, pb.AddFlowResponse, deadline, "in turn")
        if response.HasField("error"):
            raise _item_error(response.error)
        return AddedJob(response.id, response.duplicate)

    def _keep(self, task: asyncio.Task[None]) -> asyncio.Task[None]:
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def _serve(self, queue: str) -> None:
        try:
            while waiting := [each for each in self._waiting[queue] if not each[1].cancelled()]:
                self._waiting[queue] = []
                parts = _parts([job for job, _ in waiting])
                calls = [self._keep(asyncio.create_task(self._share(queue, waiting[each]))) for each in parts]
                await asyncio.wait(calls, timeout=SHARE_SECONDS)
        finally:
            del self._waiting[queue]

    async def _share(self, queue: str, waiting: list[_Waiting]) -> None:
        """Makes a call for several callers. It ends early only if all of them have been cancelled."""
        futures = [future for _, future in waiting]
        jobs = [job for job, _ in waiting]
        storing = asyncio.create_task(self._store(queue, jobs, self._session.deadline()))
        try:
            await first_of(storing, asyncio.wait(futures))
        finally:
            storing.cancel()
        for at, future in enumerate(futures):
            if future.cancelled():
                continue
            if error := storing.exception():
                future.set_exception(error)
            else:
                future.set_result(storing.result()[at])

    async def _store(self, queue: str, jobs: Sequence[pb.NewJob], deadline: float) -> list[Outcome]:
        for job in jobs:
            job.retry_id = uuid.uuid4().hex
        return await _Storing(self._session, queue, deadline).run(jobs)


class _Storing:
    """One call of AddJobs, with the further calls that give each of its jobs an outcome of its own."""

    def __init__(self, session: Session, queue: str, deadline: float) -> None:
        self._session = session
        self._queue = queue
        self._deadline = deadline
        self._retries = Retries(session.connections, "AddJobs")
        self._began: float | None = None

    async def run(self, jobs: Sequence[pb.NewJob]) -> list[Outcome]:
        try:
            results = await self._call(jobs)
        except TidemarkError as error:
            if _is_from_old_broker(error) and _drop_retry_ids(jobs):
                return await self.run(jobs)
            if isinstance(error, InvalidRequestError) and (half := len(jobs) // 2):
                # The status names only one job's fault.
                return await self.run(jobs[:half]) + await self.run(jobs[half:])
            return [error] * len(jobs)
        outcomes: list[Outcome] = [
            _item_error(each.error) if each.HasField("error") else AddedJob(each.id, each.duplicate)
            for each in results
        ]
        again = [
            at
            for at, result in enumerate(results)
            if result.error.retriable or (_is_from_old_broker(outcomes[at]) and _drop_retry_ids([jobs[at]]))
        ]
        passing = next((result.error for result in results if result.error.retriable), None)
        if again and (passing is None or await self._back_off(_item_error(passing))):
            for at, outcome in zip(again, await self.run([jobs[at] for at in again]), strict=True):
                outcomes[at] = outcome
        return outcomes

    async def _call(self, jobs: Sequence[pb.NewJob]) -> Sequence[pb.AddJobResult]:
        request = pb.AddJobsRequest(queue=self._queue, jobs=jobs)
        if self._began is None:
            self._began = time.monotonic()
        else:
            request.retry_age_ms = 1 + int(1000 * (time.monotonic() - self._began))
        # A late copy of a debounced job could replace newer data.
        repeat: Repeat = "in turn" if any(job.HasField("debounce_ms") for job in jobs) else "hedged"
        return (await self._session.call(request, pb.AddJobsResponse, self._deadline, repeat)).results

    async def _back_off(self, error: TidemarkError) -> bool:
        """Waits before the next call, or returns False if there is no time for one."""
        try:
            delay = self._retries.delay_after(error)
        except TidemarkError:
            return False
        if time.monotonic() + delay >= self._deadline:
            return False
        await asyncio.sleep(delay)
        return True


def _item_error(error: ItemError) -> TidemarkError:
    """A retry that has come too late is not retriable, but its job may be stored, as after any timeout."""
    return timed_out(error.message) if error.name == "REQUEST_TIMED_OUT" else from_item(error)


def _is_from_old_broker(outcome: Outcome) -> bool:
    """Version 0.1.0 refuses a retry ID beside an ID, and in a flow. There, the ID must protect the job."""
    return isinstance(outcome, InvalidRequestError) and "retry_id" in outcome.message


def _drop_retry_ids(jobs: Sequence[pb.NewJob]) -> bool:
    """Returns whether that has changed a job."""
    changed = [job for job in jobs if job.id and job.retry_id]
    for job in changed:
        job.retry_id = ""
    return bool(changed)


def _parts(jobs: Sequence[pb.NewJob]) -> Iterator[slice]:
    """Divides jobs among calls. A large job travels alone, so that its size cannot fail others."""
    start = total = 0
    for at, job in enumerate(jobs):
        size = job.ByteSize() + ENTRY_BYTES * (1 + len(job.headers) + len(job.backoff_delays_ms))
        if at > start and total + size > CALL_BYTES:
            yield slice(start, at)
            start, total = at, 0
        total += size
    if jobs:
        yield slice(start, len(jobs))
