"""What the handler of a queue receives."""

from __future__ import annotations

from concurrent.futures import Future
from functools import cached_property
from typing import TYPE_CHECKING, Generic, Protocol, TypeVar, cast
from uuid import UUID

from ._data import Deserializer, Special, deserialize, serialize, to_json
from ._errors import closed, invalid
from ._handles import QueueHandle, TopicHandle
from ._job_info import ChildJob
from ._middleware import Sends
from ._options import Headers, JobOptions, require_text
from ._queue import QueueCore
from ._records import clip, from_headers
from ._topic import TopicCore
from ._waiting import wait, wait_async
from .v1 import queues_pb2 as pb

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")

MAX_PROGRESS_BYTES = 4096
MAX_LOG_LINES = 1000
MAX_LOG_CHARACTERS = 1365


class JobTransaction:
    """Jobs and records that are stored exactly once, together with the completion of a job."""

    def __init__(self) -> None:
        self._completion = pb.CompleteJob()
        self._targets: dict[str, TopicCore | QueueCore] = {}
        self._has_ended = False

    def add(self, queue: QueueHandle[T], data: T | None = None, **options: Unpack[JobOptions]) -> None:
        """Adds a job without waiting. Raises ClosedError after the handler has returned or timed out."""
        with Sends(queue._core.session.middleware) as sends:
            job = queue._core.new_job(data, options, sends)
            self._completion.jobs.append(pb.FollowUpJob(queue=self._use(queue._core), job=job))

    def send(
        self,
        topic: TopicHandle[T],
        data: T | Special,
        *,
        key: str | UUID | None = None,
        headers: Headers | None = None,
    ) -> None:
        """Adds a record without waiting. Raises ClosedError after the handler has returned or timed out."""
        key = require_text("key", key)
        with Sends(topic._core.session.middleware) as sends:
            new = topic._core.new_record(data, {"key": key, "headers": headers}, sends)
            value = new.value if new.HasField("value") else None
            record = pb.FollowUpRecord(
                topic=self._use(topic._core), key=key, value=value, headers=new.headers
            )
            self._completion.records.append(record)

    def _use(self, target: TopicCore | QueueCore) -> str:
        if self._has_ended:
            raise closed("transaction")
        self._targets[target.name] = target
        return target.name


class JobLink(Protocol):
    """What a job needs from its worker. Any thread may use it."""

    @property
    def is_lost(self) -> bool: ...
    def report(self, report: pb.JobReport) -> None: ...
    def children(self, id: str) -> Future[list[ChildJob]]: ...


class Job(Generic[T]):
    """One attempt of a job."""

    def __init__(self, message: pb.DeliveredJob, deserializer: Deserializer, link: JobLink) -> None:
        self.id = message.id
        self.key = message.key or None
        self.name = message.name or None
        self.revision = message.revision
        self.attempt = message.attempt
        """The number of this attempt, starting at 1."""
        self.is_last_attempt = message.last_attempt
        """The job is dead if this attempt fails."""
        self.transaction = JobTransaction()
        """It takes jobs and records that are stored only if this attempt completes the job."""
        self._message = message
        self._deserializer = deserializer
        self._link = link
        self._log_lines = 0

    @property
    def is_lost(self) -> bool:
        """The job was cancelled, has timed out or may have another worker, so its result will be ignored."""
        return self._link.is_lost

    @cached_property
    def data(self) -> T:
        """The deserialized payload, or None if it is empty. Raises UnrecoverableError if it is invalid."""
        return cast(T, deserialize(self._deserializer, self.value or None))

    @property
    def value(self) -> bytes:
        """The stored bytes of the payload."""
        return self._message.data

    @property
    def headers(self) -> dict[str, bytes | None]:
        """The application's headers. Of several with the same name, the last one counts."""
        return from_headers(self._message.headers)

    def progress(self, data: object) -> None:
        """Reports up to 4 KiB of JSON without waiting. Raises InvalidRequestError for other data."""
        value = serialize(to_json, data) or b""
        if len(value) > MAX_PROGRESS_BYTES:
            raise invalid(f"the progress has {len(value)} bytes, above the maximum of {MAX_PROGRESS_BYTES}")
        self._link.report(pb.JobReport(delivery_id=self._message.delivery_id, progress=value))

    def log(self, line: str) -> None:
        """Stores a line with the job, without waiting. An attempt keeps up to 1,000 lines."""
        self._log_lines += 1
        if self._log_lines <= MAX_LOG_LINES:
            logs = [clip(line, MAX_LOG_CHARACTERS)]
            self._link.report(pb.JobReport(delivery_id=self._message.delivery_id, logs=logs))

    def children(self) -> list[ChildJob]:
        """Returns the children of this job in the order of its flow, with their results."""
        return wait(self._link.children(self.id))

    async def children_async(self) -> list[ChildJob]:
        """Works like `children`, for an `async` handler."""
        return await wait_async(self._link.children(self.id))

    def __repr__(self) -> str:
        return f"Job(id={self.id!r}, attempt={self.attempt})"
