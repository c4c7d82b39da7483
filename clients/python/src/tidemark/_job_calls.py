"""The calls that inspect and change the jobs and schedules of a queue. They run in the library's loop."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import Any, TypeVar, cast
from uuid import UUID

from google.protobuf.message import Message

from ._calls import Repeat
from ._connections import MAX_MESSAGE_BYTES
from ._errors import invalid, require_range
from ._job_info import JOB_STATES, CancelOutcome, ChildJob, Cron, JobCounts, JobInfo, enum_names, to_child
from ._options import require_text
from ._queue import QueueCore
from ._records import to_datetime
from .v1 import queues_pb2 as pb

R = TypeVar("R", bound=Message)

PAGE_JOBS = 1000
_STATE_NUMBERS = {name: number for number, name in JOB_STATES.items() if number and name != "cancelled"}
_CANCEL_OUTCOMES = enum_names(pb.CancelOutcome, "CANCEL_OUTCOME_")


class JobCalls:
    """A change is repeated in turn and not hedged, because a late copy could undo the caller's next call."""

    def __init__(self, queue: QueueCore) -> None:
        self._queue = queue

    async def _call(self, request: Any, response: type[R], repeat: Repeat = "hedged") -> R:
        request.queue, session = self._queue.name, self._queue.session
        return await session.call(request, response, session.deadline(), repeat)

    async def find(self, id: str | UUID) -> JobInfo[Any] | None:
        request = pb.FindJobRequest(id=require_text("id", id), max_message_bytes=MAX_MESSAGE_BYTES)
        response = await self._call(request, pb.FindJobResponse)
        return JobInfo(response.job, self._queue.deserializer) if response.HasField("job") else None

    async def cancel(self, id: str | UUID) -> CancelOutcome:
        request = pb.CancelJobRequest(id=require_text("id", id))
        response = await self._call(request, pb.CancelJobResponse, "in turn")
        return cast(CancelOutcome, _CANCEL_OUTCOMES[response.outcome])

    async def run_now(self, id: str | UUID) -> bool:
        request = pb.RunJobNowRequest(id=require_text("id", id))
        return (await self._call(request, pb.RunJobNowResponse, "in turn")).found

    async def counts(self) -> JobCounts:
        of = await self._call(pb.GetJobCountsRequest(), pb.GetJobCountsResponse)
        return JobCounts(of.waiting, of.delayed, of.active, of.retrying, of.dead, of.waiting_children)

    async def jobs(self, state: str, limit: int, after: JobInfo[Any] | None) -> list[JobInfo[Any]]:
        if state not in _STATE_NUMBERS:
            raise invalid(f"state is {state!r}; use one of {', '.join(_STATE_NUMBERS)}")
        require_range("limit", limit, 1, 100_000)
        jobs: list[JobInfo[Any]] = []
        request = pb.ListQueueJobsRequest(max_message_bytes=MAX_MESSAGE_BYTES)
        request.state, request.after = cast(Any, _STATE_NUMBERS[state]), _reference(after) if after else ""
        # Large jobs end a page early, so only an empty page means that there are no more.
        while len(jobs) < limit:
            request.limit = min(limit - len(jobs), PAGE_JOBS)
            if not (page := (await self._call(request, pb.ListQueueJobsResponse)).jobs):
                break
            jobs += [JobInfo(each, self._queue.deserializer) for each in page]
            request.after = page[-1].reference
        return jobs

    async def resend(self, jobs: Sequence[str | UUID | JobInfo[Any]] | None) -> int:
        return await self._change_dead(pb.ResendJobsRequest, pb.ResendJobsResponse, jobs)

    async def discard(self, jobs: Sequence[str | UUID | JobInfo[Any]] | None) -> int:
        return await self._change_dead(pb.DiscardJobsRequest, pb.DiscardJobsResponse, jobs)

    async def _change_dead(
        self, request: Any, response: Any, jobs: Sequence[str | UUID | JobInfo[Any]] | None
    ) -> int:
        """Changes the given dead jobs, or all of them if `jobs` is None."""
        if jobs is None:
            # A repeated call would also hit the jobs that have died since, including those it has resent.
            return int((await self._call(request(all=True), response, "if refused")).count)
        references, count = [], 0
        for job in jobs:
            if not isinstance(job, (str, UUID)):
                references.append(_reference(job))
            elif (found := await self.find(job)) and found.state == "dead":
                references.append(found.reference)
        for at in range(0, len(references), PAGE_JOBS):
            page = request(references=references[at : at + PAGE_JOBS])
            count += (await self._call(page, response, "in turn")).count
        return count

    async def children(self, id: str) -> list[ChildJob]:
        children: list[ChildJob] = []
        while True:
            page = await self._call(
                pb.GetChildrenRequest(id=id, from_index=len(children)), pb.GetChildrenResponse
            )
            children += map(to_child, page.children)
            if not page.children or len(children) >= page.total:
                return children

    async def cron(self, name: str, expression: str, time_zone: str, job: pb.NewJob) -> datetime:
        request = pb.PutRecurringJobRequest(
            name=require_text("name", name),
            cron=require_text("expression", expression),
            time_zone=require_text("time_zone", time_zone),
            job=job,
        )
        await self._queue.ensure()
        return to_datetime((await self._call(request, pb.PutRecurringJobResponse, "in turn")).next_at_ms)

    async def remove_cron(self, name: str) -> bool:
        request = pb.DeleteRecurringJobRequest(name=require_text("name", name))
        return (await self._call(request, pb.DeleteRecurringJobResponse, "in turn")).found

    async def crons(self) -> list[Cron]:
        crons: list[Cron] = []
        request = pb.ListRecurringJobsRequest()
        while page := (await self._call(request, pb.ListRecurringJobsResponse)).schedules:
            crons += [
                Cron(each.name, each.cron, each.time_zone, to_datetime(each.next_at_ms)) for each in page
            ]
            request.after = page[-1].name
        return crons


def _reference(job: JobInfo[Any]) -> str:
    if not isinstance(job, JobInfo):
        raise invalid(f"the job is {job!r:.100}; pass a job that `find` or `list` has returned")
    return job.reference
