"""Describes jobs and flows that are to be added, and the outcomes of adding them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Generic, TypeVar

from ._errors import TidemarkError, invalid
from ._options import Backoff, Headers, JobOptions, backoff_fields, milliseconds, require_text
from ._records import to_headers
from .v1 import queues_pb2 as pb

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from ._handles import QueueHandle

T = TypeVar("T")


@dataclass(frozen=True)
class AddedJob:
    """The outcome of adding a job."""

    id: str
    """The given ID, or one that the broker has derived."""
    is_duplicate: bool
    """The job was dropped, because its `id` was taken."""


class AddJobsError(TidemarkError):
    """Some jobs of `add_many` have failed. `results` has the outcome of each job, in the given order."""

    results: Sequence[AddedJob | TidemarkError] = ()


class NewJob(Generic[T]):
    """A job for `add_many`, with the options of `add`."""

    def __init__(self, data: T | None = None, **options: Unpack[JobOptions]) -> None:
        self.data = data
        self.options = options


class Flow:
    """A job that runs after its `children`, with the options of `add` except `debounce`.

    The parent of a dead child waits until that child is resent. With `optional`, it runs without the child's
    result instead, and with `fail_parent_on_failure`, it is dead too.
    """

    def __init__(
        self,
        queue: QueueHandle[T],
        data: T | None = None,
        *,
        children: Iterable[Flow] = (),
        optional: bool = False,
        fail_parent_on_failure: bool = False,
        **options: Unpack[JobOptions],
    ) -> None:
        self.queue = queue
        self.data: object = data
        self.children = list(children)
        self.optional = optional
        self.fail_parent_on_failure = fail_parent_on_failure
        self.options = options


def job_message(
    value: bytes | None,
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
        data=value,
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
