"""What the handler of a queue receives."""

from __future__ import annotations

from collections.abc import Callable
from functools import cached_property
from typing import TYPE_CHECKING, Generic, TypeVar, cast

from ._errors import closed, invalid
from ._handles import QueueHandle, TopicHandle
from ._options import Headers, JobOptions
from ._queue import QueueCore
from ._records import clip, deserialize, from_headers, serialize, to_headers, to_json
from ._topic import TopicCore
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

    def add(self, queue: QueueHandle[T], data: T, **options: Unpack[JobOptions]) -> None:
        """Adds a job without waiting. Raises ClosedError after the handler has returned."""
        job = queue._core.new_job(data, **options)
        self._completion.jobs.append(pb.FollowUpJob(queue=self._use(queue._core), job=job))

    def send(
        self, topic: TopicHandle[T], data: T | None, *, key: str | None = None, headers: Headers | None = None
    ) -> None:
        """Adds a record without waiting. Raises ClosedError after the handler has returned."""
        value = serialize(topic._core.serializer, data)
        record = pb.FollowUpRecord(
            topic=self._use(topic._core), key=key, value=value, headers=to_headers(headers)
        )
        self._completion.records.append(record)

    def _use(self, target: TopicCore | QueueCore) -> str:
        if self._has_ended:
            raise closed("transaction")
        self._targets[target.name] = target
        return target.name


class Job(Generic[T]):
    """One attempt of a job."""

    def __init__(
        self,
        message: pb.DeliveredJob,
        deserializer: Callable[[bytes], T],
        report: Callable[[pb.JobReport], object],
    ) -> None:
        self.id = message.id
        self.key = message.key or None
        self.name = message.name or None
        self.revision = message.revision
        self.attempt = message.attempt
        """The number of this attempt, starting at 1."""
        self.is_last_attempt = message.last_attempt
        self.is_lost = False
        """The job was cancelled, has timed out or was abandoned, so the handler's result will be ignored."""
        self.transaction = JobTransaction()
        self._message = message
        self._deserializer = deserializer
        self._report = report
        self._log_lines = 0

    @cached_property
    def data(self) -> T:
        """The deserialized payload, or None if it is empty. Raises UnrecoverableError if it is invalid."""
        return cast(T, deserialize(self._deserializer, self.value or None))

    @property
    def value(self) -> bytes:
        return self._message.data

    @property
    def headers(self) -> dict[str, bytes | None]:
        return from_headers(self._message.headers)

    def progress(self, data: object) -> None:
        """Reports up to 4 KiB of JSON without waiting. Raises InvalidRequestError for other data."""
        value = serialize(to_json, data) or b"null"
        if len(value) > MAX_PROGRESS_BYTES:
            raise invalid(f"the progress has {len(value)} bytes, above the maximum of {MAX_PROGRESS_BYTES}")
        self._report(pb.JobReport(delivery_id=self._message.delivery_id, progress=value))

    def log(self, line: str) -> None:
        """Stores a line with the job, without waiting. An attempt keeps up to 1,000 lines."""
        self._log_lines += 1
        if self._log_lines <= MAX_LOG_LINES:
            logs = [clip(line, MAX_LOG_CHARACTERS)]
            self._report(pb.JobReport(delivery_id=self._message.delivery_id, logs=logs))

    def __repr__(self) -> str:
        return f"Job(id={self.id!r}, attempt={self.attempt})"
