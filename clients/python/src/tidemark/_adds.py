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
from .v1 import queues_pb2 as pb
from .v1.types_pb2 import ItemError

if TYPE_CHECKING:
    from ._session import Session

Outcome = AddedJob | TidemarkError

# Each job and header counts with this overhead, which keeps a call below the broker's 10,000 jobs.
ENTRY_BYTES = 128
CALL_BYTES = 1024 * 1024
# The next call starts after this time at the latest, so that one slow partition does not delay all adds.
SHARE_SECONDS = 0.25
# A broker answers when all jobs of a call are stored, or else at its deadline. So the deadline of a shared
# call is short, and a job that is stored need not wait long for one that is blocked.
SHARED_CALL_SECONDS = 3.0
# A burst lasts while this many jobs arrive in each gap. Fewer jobs are sent without a delay.
BURST_JOBS = 16
BURST_GAP_SECONDS = 0.005
MAX_BURST_SECONDS = 0.1


class _Add:
    """A job, and the outcome that its caller waits for."""

    def __init__(self, job: pb.NewJob) -> None:
        job.retry_id = uuid.uuid4().hex
        self.job = job
        self.outcome: asyncio.Future[Outcome] = asyncio.get_running_loop().create_future()

    def end(self, outcome: Outcome) -> None:
        if not self.outcome.done():
            self.outcome.set_result(outcome)

    def drop_retry_id(self) -> bool:
        """Leaves the protection of the job to its ID, if it has one. Returns whether that changes the job."""
        if is_changed := bool(self.job.id and self.job.retry_id):
            self.job.retry_id = ""
        return is_changed


class Adds:
    """The adds of one client."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._waiting: dict[str, list[_Add]] = {}
        """The jobs for the next call, for each queue that has a call under way."""
        self._tasks: set[asyncio.Task[None]] = set()

    async def add(self, queue: str, job: pb.NewJob) -> AddedJob:
        """Stores a job at once, or in one call with the others that arrive during the current call."""
        if queue not in self._waiting:
            self._waiting[queue] = []
            self._keep(asyncio.create_task(self._serve(queue)))
        self._waiting[queue].append(add := _Add(job))
        if isinstance(outcome := await add.outcome, TidemarkError):
            raise outcome
        return outcome

    async def add_many(self, queue: str, jobs: Sequence[pb.NewJob]) -> list[Outcome]:
        """Makes its calls one after the other, because jobs with the same key must keep their order."""
        adds, deadline = [_Add(job) for job in jobs], self._session.deadline()
        for part in _parts(adds):
            await _Storing(self._session, queue, deadline).run(part)
            if any(isinstance(add.outcome.result(), AddedJob) for add in part):
                deadline = self._session.deadline()
        return [add.outcome.result() for add in adds]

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
            while self._waiting[queue]:
                await self._await_end_of_burst(self._waiting[queue])
                adds, self._waiting[queue] = self._waiting[queue], []
                await asyncio.wait([self._share(queue, part) for part in _parts(adds)], timeout=SHARE_SECONDS)
        finally:
            del self._waiting[queue]

    async def _await_end_of_burst(self, adds: list[_Add]) -> None:
        """Waits while many jobs keep arriving, because a call costs the broker as much as dozens of jobs."""
        count, end_at = 0, time.monotonic() + MAX_BURST_SECONDS
        while len(adds) >= count + BURST_JOBS and time.monotonic() < end_at:
            count = len(adds)
            await asyncio.sleep(BURST_GAP_SECONDS)

    def _share(self, queue: str, adds: Sequence[_Add]) -> asyncio.Task[None]:
        """Stores the jobs of several callers, as long as one of them is waiting."""
        timeout = SHARED_CALL_SECONDS if len(adds) > 1 else None
        storing = _Storing(self._session, queue, self._session.deadline(), timeout)
        task, waiting = self._keep(asyncio.create_task(storing.run(adds))), {add.outcome for add in adds}

        def on_outcome(outcome: asyncio.Future[Outcome]) -> None:
            waiting.discard(outcome)
            if not waiting:
                task.cancel()

        for outcome in waiting:
            outcome.add_done_callback(on_outcome)
        return task


class _Storing:
    """One call of AddJobs, with the further calls that give each of its jobs an outcome of its own."""

    def __init__(
        self, session: Session, queue: str, deadline: float, first_timeout: float | None = None
    ) -> None:
        self._session = session
        self._queue = queue
        self._deadline = deadline
        self._first_timeout = first_timeout
        self._retries = Retries(session.connections, "AddJobs")
        self._began: float | None = None

    async def run(self, adds: Sequence[_Add]) -> None:
        """Ends each add as soon as its outcome is known, and leaves out the cancelled ones."""
        try:
            await self._store(adds)
        except Exception as error:  # A fault of the library must not leave the callers waiting.
            for add in adds:
                add.end(TidemarkError("UNKNOWN_SERVER_ERROR", f"the library has failed: {error!r}"))

    async def _store(self, adds: Sequence[_Add]) -> None:
        while adds := [add for add in adds if not add.outcome.done()]:
            try:
                results = await self._call([add.job for add in adds])
            except TidemarkError as error:
                await self._on_failure(adds, error)
                continue
            passing: dict[_Add, TidemarkError] = {}
            for add, result in zip(adds, results, strict=True):
                if not result.HasField("error"):
                    add.end(AddedJob(result.id, result.duplicate))
                elif result.error.retriable:
                    passing[add] = _item_error(result.error)
                elif not (_is_from_old_broker(refusal := _item_error(result.error)) and add.drop_retry_id()):
                    add.end(refusal)
            if passing and not await self._back_off(next(iter(passing.values()))):
                for add, failure in passing.items():
                    add.end(failure)

    async def _on_failure(self, adds: Sequence[_Add], error: TidemarkError) -> None:
        if _is_from_old_broker(error) and any([add.drop_retry_id() for add in adds]):
            return
        if isinstance(error, InvalidRequestError) and (half := len(adds) // 2):
            # The status names only one job's fault.
            await self._store(adds[:half])
            await self._store(adds[half:])
            return
        for add in adds:
            add.end(error)

    async def _call(self, jobs: Sequence[pb.NewJob]) -> Sequence[pb.AddJobResult]:
        request = pb.AddJobsRequest(queue=self._queue, jobs=jobs)
        if self._began is None:
            self._began = time.monotonic()
        else:
            request.retry_age_ms = 1 + int(1000 * (time.monotonic() - self._began))
        # A late copy of a debounced job could replace newer data.
        repeat: Repeat = "in turn" if any(job.HasField("debounce_ms") for job in jobs) else "hedged"
        response = await self._session.call(
            request, pb.AddJobsResponse, self._deadline, repeat, self._first_timeout
        )
        return response.results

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


def _parts(adds: Sequence[_Add]) -> Iterator[list[_Add]]:
    """Divides jobs among calls. A large job travels alone, so that its size cannot fail others."""
    part: list[_Add] = []
    total = 0
    for add in adds:
        size = add.job.ByteSize() + ENTRY_BYTES * (1 + len(add.job.headers) + len(add.job.backoff_delays_ms))
        if part and total + size > CALL_BYTES:
            yield part
            part, total = [], 0
        part.append(add)
        total += size
    if part:
        yield part
