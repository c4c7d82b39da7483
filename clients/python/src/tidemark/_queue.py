"""Declares a queue, adds jobs to it and waits for their results."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from typing import Any
from uuid import UUID

from ._adds import Outcome
from ._data import Deserializer, bytes_or_json, job_value
from ._errors import JobFailedError, NotFoundError, TidemarkError, invalid
from ._middleware import Sends
from ._new_jobs import AddedJob, AddJobsError, Flow, NewJob, job_message
from ._options import Backoff, CronOptions, JobOptions, Serializer, backoff_fields, known, milliseconds
from ._session import Session
from ._typed_json import choose_deserializer
from ._waits import JobWait
from .v1 import admin_pb2 as admin
from .v1 import queues_pb2 as pb

_IMPORTED_AT = time.monotonic()


class QueueCore:
    """A queue with its options. Coroutines run in the library's loop, and other methods in any thread."""

    def __init__(
        self,
        session: Session,
        name: str,
        *,
        type: Any = None,
        deserializer: Deserializer | None = None,
        attempts: int | None = None,
        backoff: Backoff | None = None,
        jitter: float | None = None,
        max_active: int | None = None,
        deduplication_window: float | None = None,
        partitions: int = 0,
        replication_factor: int = 0,
        serializer: Serializer = bytes_or_json,
    ) -> None:
        self.session = session
        self.name = session.qualify(name)
        self.deserializer = choose_deserializer(type, deserializer)
        self.serializer = serializer
        initial_ms, delays_ms = backoff_fields(backoff)
        options = admin.QueueOptions(
            attempts=attempts,
            backoff=None
            if backoff is None
            else admin.QueueBackoff(initial_ms=initial_ms, delays_ms=delays_ms),
            jitter=jitter,
            max_active=max_active,
            deduplication_window_ms=milliseconds(deduplication_window),
        )
        self._has_options = bool(options.ByteSize() or partitions or replication_factor)
        self._declaration = admin.DeclareQueueRequest(
            queue=self.name,
            options=options,
            partition_count=partitions,
            replication_factor=replication_factor,
        ).SerializeToString()

    async def create(self) -> None:
        request = admin.DeclareQueueRequest(process_age_ms=milliseconds(time.monotonic() - _IMPORTED_AT))
        request.MergeFromString(self._declaration)
        await self.session.call(request, admin.DeclareQueueResponse, self.session.deadline(), "in turn")

    async def ensure(self) -> None:
        """Declares the options on first use. The broker itself creates a queue that has none."""
        if self._has_options:
            await self.session.declare_once(self._declaration, self.create)

    def forget(self) -> None:
        self.session.forget_declaration(self._declaration)

    def new_job(self, data: object, options: Mapping[str, Any], sends: Sends) -> pb.NewJob:
        options = sends.begin("job", self.name, data, known(options, JobOptions))
        return job_message(job_value(self.serializer, data), **options)

    def recurring_job(self, data: object, options: Mapping[str, Any]) -> pb.NewJob:
        """The middleware does not see it, or every run would continue the trace that has created it."""
        return self.new_job(data, known(options, CronOptions), Sends(()))

    @contextlib.contextmanager
    def adding(self, data: object, options: Mapping[str, Any]) -> Iterator[Future[AddedJob]]:
        """Starts an add. The block waits for it, so that the middleware ends in the caller's thread."""
        with Sends(self.session.middleware) as sends:
            future = self.session.submit_write(self._add(self.new_job(data, options, sends)))
            yield future
            sends.end([future.result()])

    async def _add(self, job: pb.NewJob) -> AddedJob:
        await self.ensure()
        return await self.session.adds.add(self.name, job)

    @contextlib.contextmanager
    def adding_many(self, jobs: Iterable[object]) -> Iterator[Future[list[AddedJob]]]:
        """Works like `adding`."""
        if isinstance(jobs, (str, bytes, Mapping)):
            raise invalid(f"jobs is a {type(jobs).__name__}; pass a list with the data of each job")
        with Sends(self.session.middleware) as sends:
            given = [job if isinstance(job, NewJob) else NewJob(job) for job in jobs]
            messages = [self.new_job(job.data, job.options, sends) for job in given]
            future = self.session.submit_write(self._add_many(messages), is_series=True)
            try:
                yield future
            except AddJobsError as error:
                sends.end(error.results)
                raise
            sends.end(future.result())

    async def _add_many(self, jobs: Sequence[pb.NewJob]) -> list[AddedJob]:
        await self.ensure()
        return _require_all(await self.session.adds.add_many(self.name, jobs))

    async def wait(self, id: str | UUID, timeout: float | None) -> bytes:
        if isinstance(id, UUID):
            id = str(id)
        if not isinstance(id, str):
            raise invalid(f"id is {id!r}; pass a str, such as the `id` of what `add` has returned")
        if not (timeout is None or isinstance(timeout, (int, float))):
            raise invalid(f"timeout is {timeout!r}; pass a number of seconds")
        event = await JobWait(self.session.connections, self.name, id).final_event(timeout)
        if event.type == pb.QUEUE_JOB_EVENT_TYPE_COMPLETED:
            return event.result or b"null"
        state = "dead" if event.type == pb.QUEUE_JOB_EVENT_TYPE_DEAD else "cancelled"
        raise JobFailedError(
            f"JOB_{state.upper()}", f"the job {id} is {state}: {event.error or event.reason}"
        )


def _require_all(outcomes: list[Outcome]) -> list[AddedJob]:
    if errors := [each for each in outcomes if isinstance(each, TidemarkError)]:
        text = f"{len(errors)} of {len(outcomes)} jobs have failed: {errors[0].message}"
        error = AddJobsError(errors[0].name, text)
        error.results = outcomes
        raise error
    return [each for each in outcomes if isinstance(each, AddedJob)]


@contextlib.contextmanager
def adding_flow(session: Session, root: Flow) -> Iterator[Future[AddedJob]]:
    """Works like `QueueCore.adding`."""
    request = pb.AddFlowRequest()
    queues: dict[str, QueueCore] = {}

    async def store() -> AddedJob:
        for queue in queues.values():
            await queue.ensure()
        try:
            return await session.adds.add_flow(request)
        except NotFoundError:
            # Unlike AddJobs, AddFlow does not create a missing queue.
            for queue in queues.values():
                await queue.create()
        return await session.adds.add_flow(request)

    with Sends(session.middleware) as sends:
        # The list grows during the loop, so each parent comes before its children.
        flows = [(root, 0)]
        for index, (flow, parent) in enumerate(flows):
            queue = queues[flow.queue._core.name] = flow.queue._core
            request.jobs.add(
                queue=queue.name,
                job=queue.new_job(flow.data, flow.options, sends),
                parent=parent,
                optional=flow.optional,
                fail_parent_on_failure=flow.fail_parent_on_failure,
            )
            flows += [(child, index) for child in flow.children]
        future = session.submit_write(store())
        yield future
        sends.end([future.result()])
