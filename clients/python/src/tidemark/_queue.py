"""Declares a queue, adds jobs to it and waits for their results."""

from __future__ import annotations

import asyncio
import json
import time
import uuid
from collections.abc import Callable
from concurrent.futures import Future
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._calls import Repeat
from ._errors import JobFailedError, TidemarkError, WaitTimeoutError, invalid, network_error
from ._options import Backoff, Headers, Serializer, backoff_fields, milliseconds, require_text
from ._records import bytes_or_json, serialize, to_headers
from ._session import Session
from ._streams import BROKER_LIVENESS, StreamSeries
from .v1 import admin_pb2 as admin
from .v1 import queues_pb2 as pb

_IMPORTED_AT = time.monotonic()


@dataclass(frozen=True)
class AddedJob:
    """The outcome of adding a job."""

    id: str
    is_duplicate: bool
    """The given `id` was taken, by an earlier call or an earlier attempt of this call."""


class QueueCore:
    """A queue with its options. Coroutines run in the library's loop, and other methods in any thread."""

    def __init__(
        self,
        session: Session,
        name: str,
        deserializer: Callable[[bytes], Any],
        *,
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
        self.deserializer = deserializer
        self._serializer = serializer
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

    def new_job(
        self,
        data: object,
        *,
        id: str | None = None,
        key: str | None = None,
        name: str | None = None,
        headers: Headers | None = None,
        priority: int | None = None,
        delay: float | None = None,
        at: datetime | None = None,
        debounce: float | None = None,
        attempts: int | None = None,
        backoff: Backoff | None = None,
        jitter: float | None = None,
        timeout: float | None = None,
        revision: int | None = None,
    ) -> pb.NewJob:
        if sum(each is not None for each in (delay, at, debounce)) > 1:
            raise invalid("several of delay, at and debounce are set; set only one")
        if not id and (debounce is not None or revision):
            raise invalid("debounce and revision need an id, which names the job to replace")
        backoff_ms, backoff_delays_ms = backoff_fields(backoff)
        return pb.NewJob(
            data=serialize(self._serializer, data) if data is not None else b"null",
            id=require_text("id", id),
            key=require_text("key", key),
            name=require_text("name", name),
            headers=to_headers(headers),
            priority=priority,
            delay_ms=milliseconds(delay),
            deliver_at_ms=milliseconds(at),
            debounce_ms=milliseconds(debounce),
            attempts=attempts,
            backoff_ms=backoff_ms,
            backoff_delays_ms=backoff_delays_ms,
            jitter=jitter,
            timeout_ms=milliseconds(timeout),
            revision=revision,
        )

    def add(self, data: object, **options: Any) -> Future[AddedJob]:
        return self.session.submit_write(self._store(self.new_job(data, **options)))

    async def _store(self, job: pb.NewJob) -> AddedJob:
        deadline = self.session.deadline()
        if not job.id:
            job.retry_id = uuid.uuid4().hex
        # A late copy of a debounced job could replace newer data.
        repeat: Repeat = "in turn" if job.HasField("debounce_ms") else "hedged"
        await self.ensure()
        request = pb.AddJobsRequest(queue=self.name, jobs=[job])
        [result] = (await self.session.call(request, pb.AddJobsResponse, deadline, repeat)).results
        return AddedJob(result.id, result.duplicate)

    async def wait(self, id: str, timeout: float | None) -> Any:
        series = StreamSeries(self.session.connections, pb.WaitForJobResponse, f"the wait for the job {id}")
        try:
            event = await asyncio.wait_for(self._final_event(id, series), timeout)
        except asyncio.TimeoutError:
            if series.retries.cause and not series.has_answered:
                raise series.retries.cause from None
            text = f"the job {id} has not ended within {timeout} s, and may still run"
            raise WaitTimeoutError("REQUEST_TIMED_OUT", text) from None
        if event.type == pb.QUEUE_JOB_EVENT_TYPE_COMPLETED:
            return json.loads(event.result or b"null")
        state = "dead" if event.type == pb.QUEUE_JOB_EVENT_TYPE_DEAD else "cancelled"
        raise JobFailedError(
            f"JOB_{state.upper()}", f"the job {id} is {state}: {event.error or event.reason}"
        )

    async def _final_event(self, id: str, series: StreamSeries[pb.WaitForJobResponse]) -> pb.QueueJobEvent:
        request = pb.WaitForJobRequest(queue=self.name, id=id, liveness=BROKER_LIVENESS)
        while True:
            try:
                async with self.session.wait_slots, series.open(lambda: request) as stream:
                    async for response in stream:
                        if response.HasField("ended"):
                            return response.ended
                    raise network_error("the stream has ended early")
            except TidemarkError as error:
                await series.back_off(error)
