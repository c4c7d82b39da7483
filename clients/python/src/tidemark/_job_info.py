"""What the calls that inspect a queue return."""

from __future__ import annotations

import json
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from typing import Any, Generic, Literal, TypeVar, cast

from ._data import Deserializer, deserialize
from ._records import from_headers, to_datetime
from .v1 import queues_pb2 as pb

T = TypeVar("T")

JobState = Literal[
    "waiting", "delayed", "active", "retrying", "dead", "completed", "cancelled", "waiting-children"
]
CancelOutcome = Literal["cancelled", "finished", "not-found"]


def enum_names(enum: Any, prefix: str) -> dict[int, Any]:
    """Maps the numbers of a Protobuf enum to names such as "not-found"."""
    return {number: name.removeprefix(prefix).lower().replace("_", "-") for name, number in enum.items()}


JOB_STATES = enum_names(pb.QueueJobState, "QUEUE_JOB_STATE_")
_CHILD_STATES = enum_names(pb.ChildState, "CHILD_STATE_")


@dataclass(frozen=True)
class JobCounts:
    """The number of jobs in each state."""

    waiting: int
    delayed: int
    active: int
    retrying: int
    dead: int
    waiting_children: int


@dataclass(frozen=True)
class JobFailure:
    """A failed attempt of a job."""

    attempt: int
    error: str
    stack: str
    failed_at: datetime


@dataclass(frozen=True)
class Cron:
    """A schedule that adds a job again and again."""

    name: str
    expression: str
    time_zone: str
    next_at: datetime


class JobInfo(Generic[T]):
    """A job at the time of a lookup. Only `find` sets `progress`, `logs` and `failures`.

    Its times are in UTC. A time is None if it does not apply or is unknown.
    """

    def __init__(self, message: pb.JobInfo, deserializer: Deserializer) -> None:
        def time(field: Any) -> datetime | None:
            return to_datetime(getattr(message, field)) if message.HasField(field) else None

        self.id = message.id
        self.state: JobState = JOB_STATES.get(message.state, JOB_STATES[0])
        self.key = message.key or None
        self.name = message.name or None
        self.headers = from_headers(message.headers)
        self.value = message.data
        self.attempts = message.attempts
        """The number of attempts so far, including a running one."""
        self.last_error = message.last_error or None
        self.logs = list(message.logs)
        self.failures = [
            JobFailure(each.attempt, each.error, each.stack, to_datetime(each.failed_at_ms))
            for each in message.failures
        ]
        """The last 100 failed attempts, the oldest first."""
        self.due_at = time("due_at_ms")
        """When a delayed or retrying job is due."""
        self.added_at = time("added_at_ms")
        self.started_at = time("started_at_ms")
        self.finished_at = time("finished_at_ms")
        self.reference = message.reference
        """It tells this job from others that have had its ID. Its format can change."""
        self._message = message
        self._deserializer = deserializer

    @cached_property
    def data(self) -> T:
        """The deserialized payload, or None if it is unknown. Raises UnrecoverableError if it is invalid."""
        return cast(T, deserialize(self._deserializer, self.value or None))

    @property
    def result(self) -> Any:
        """What the handler has returned, as JSON values."""
        return json.loads(self._message.result or b"null")

    @property
    def progress(self) -> Any:
        """The last value of `Job.progress`, as JSON values, or None."""
        return json.loads(self._message.progress or b"null")

    def __repr__(self) -> str:
        return f"JobInfo(id={self.id!r}, state={self.state!r})"


@dataclass(frozen=True)
class ChildJob:
    """A child of a job in a flow."""

    queue: str
    id: str
    state: Literal["completed", "cancelled", "dead", "pending"] = "completed"
    result: Any = None
    """What the child's handler has returned, as JSON values."""
    reason: str | None = None
    """Why the child is dead or cancelled."""
    is_optional: bool = False


def to_child(child: pb.ChildInfo) -> ChildJob:
    state, result = _CHILD_STATES.get(child.state, _CHILD_STATES[0]), json.loads(child.result or b"null")
    return ChildJob(child.queue, child.id, state, result, child.reason or None, child.optional)
