"""The keyword options that both interfaces accept. All durations are in seconds."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from os import PathLike
from typing import Any, Literal, TypedDict, TypeVar
from uuid import UUID

from ._errors import invalid

Headers = Mapping[str, str | bytes | None]
Start = Literal["earliest", "latest"] | datetime | Mapping[int, int]
Backoff = float | Sequence[float]
Serializer = Callable[[Any], bytes | str | None]
Path = str | PathLike[str]
Options = TypeVar("Options", bound=Mapping[str, object])


class TopicOptions(TypedDict, total=False):
    """The options of `Client.topic`. An existing topic keeps its partitions and settings."""

    acks: Literal["all", 0, 1]
    """Which replicas must have a record before it counts as stored.

    With "all", the default, these are all in-sync replicas. With 1, it is the leader, whose failure can lose
    the record. With 0, the record can be lost without an error.
    """
    partitions: int
    """The number of partitions with which it is created. The default is the cluster's."""
    replication_factor: int
    """The number of replicas with which it is created. The default is the cluster's."""
    configs: Mapping[str, str | int]
    """The settings with which it is created, such as `{"min.insync.replicas": 2}`."""
    serializer: Serializer
    """Converts data to the stored value. The default leaves bytes unchanged, and writes all else as JSON."""


class QueueOptions(TypedDict, total=False):
    """The options of `Client.queue`. Durations are in seconds."""

    attempts: int
    """How often a job is started before it is dead, from 1 to 100. The default is 5."""
    backoff: Backoff
    """The first delay, which doubles up to an hour, or a list whose last delay repeats. The default is 10."""
    jitter: float
    """Each backoff is shortened by a random part of up to this fraction, from 0 to 1."""
    max_active: int
    """How many jobs can run at once over all workers. The default is no limit."""
    deduplication_window: float
    """How long the ID of a job stays taken after it was added. The default is an hour."""
    partitions: int
    """The number of partitions with which it is created. The default is the cluster's."""
    replication_factor: int
    """The number of replicas with which it is created. The default is the cluster's."""
    serializer: Serializer
    """Converts data to the stored value. The default leaves bytes unchanged, and writes all else as JSON."""


class TypedOptions(TypedDict, total=False):
    """The overloads of `topic` and `queue` list these apart, because they decide the type of the data."""

    type: Any
    deserializer: Callable[[bytes], Any]


class AllTopicOptions(TopicOptions, TypedOptions):
    pass


class AllQueueOptions(QueueOptions, TypedOptions):
    pass


class RecordOptions(TypedDict, total=False):
    """The options of a record in a producer or a transaction."""

    headers: Headers | None
    routing_key: str | None
    """What the bindings of queues and groups match, such as "orders.eu.created"."""
    delay: float | None
    """Consumers get the record after this many seconds, up to 366 days."""
    at: datetime | None
    """Consumers get the record at this time. It excludes `delay`."""


class SendOptions(RecordOptions, total=False):
    """The options of `Topic.send`."""

    key: str | bytes | UUID | None
    """It decides the partition, so records with the same key are processed in order."""
    id: str | UUID | None
    """A record with the key and ID of a recent one is dropped. The default is random."""
    partition: int | None
    """It overrides the choice by key."""


class ReadOptions(TypedDict, total=False):
    """The options of `Topic.read` and `Topic.read_batches`."""

    start: Start
    """It is "earliest" (the default), a time, `{partition: offset}`, or with `follow` also "latest"."""
    follow: bool
    """Wait for new records, instead of ending after the existing ones."""
    partitions: Sequence[int]
    """The partitions to read. The default is all."""
    limit: int
    """End after this many records. The default is no limit."""


class GroupOptions(TypedDict, total=False):
    """The options of a worker in a consumer group. Durations are in seconds."""

    concurrency: int
    """How many partitions are processed at the same time, from 1 to 1,000. The default is 16."""
    attempts: int
    """After this many failures, a record becomes a dead letter. The range is 1 to 100, the default 5."""
    backoff: Backoff
    """The first delay, which doubles up to an hour, or a list whose last delay repeats. The default is 10."""
    dead_letter_topic: str
    """It is created when it is first needed. The default is the name of the group with "-dead"."""
    start: Start
    """Where a new group begins: "earliest" (the default), "latest", a time, or `{partition: offset}`."""
    max_processing_time: float
    """An attempt fails after this time, from 1 to a day. The default is an hour."""
    member: str
    """A unique name in the group, with which a restarted process gets its partitions back at once."""


class CronOptions(TypedDict, total=False):
    """The options of each job of `Queue.cron`. `attempts`, `backoff` and `jitter` override the queue's."""

    key: str | UUID | None
    """Jobs with the same key run one after the other."""
    headers: Headers | None
    priority: int | None
    """From 0 to 9. Higher priorities run first, and the default is 4."""
    attempts: int | None
    backoff: Backoff | None
    jitter: float | None
    timeout: float | None
    """The seconds for each attempt, up to 7 days. It replaces the worker's `max_processing_time`."""


class JobOptions(CronOptions, total=False):
    """The options of `Queue.add`. Set at most one of `delay`, `at` and `debounce`."""

    id: str | UUID | None
    """It has up to 256 bytes.

    The job is dropped if one with this ID is unfinished, or was added within `deduplication_window`.
    """
    name: str | None
    """It tells workers and operators what kind of job it is, in up to 256 bytes."""
    delay: float | None
    """The job is due after this many seconds, up to 366 days."""
    at: datetime | None
    """The job is due at this time."""
    debounce: float | None
    """The job is due after this many seconds, and replaces the waiting job with its `id`."""
    revision: int | None
    """It uses an `id` again, if the earlier jobs with that ID have lower revisions and have ended."""


def known(options: Options, kind: Any) -> Options:
    """Returns the options, unless one of them is missing in the TypedDict `kind`."""
    for name in options:
        if name not in kind.__optional_keys__:
            raise invalid(f"the option {name!r} is unknown; use {', '.join(sorted(kind.__optional_keys__))}")
    return options


def to_utf8(option: str, text: str) -> bytes:
    try:
        return text.encode()
    except UnicodeEncodeError:
        raise invalid(f"{option} is {text!r:.100}, which has a lone surrogate; pass valid Unicode") from None


def require_text(option: str, value: object) -> str | None:
    if value is None:
        return None
    if not isinstance(value, str):
        if isinstance(value, UUID):
            return str(value)
        raise invalid(f"{option} is {value!r}; pass a str")
    to_utf8(option, value)
    return value


def milliseconds(time: float | datetime | None) -> int | None:
    """Converts a duration or a point in time for the protocol."""
    if time is None:
        return None
    if not isinstance(time, (int, float, datetime)):
        raise invalid(f"a duration or time is {time!r}; pass a number of seconds, or a datetime for `at`")
    return round(1000 * (time.timestamp() if isinstance(time, datetime) else time))


def backoff_fields(backoff: Backoff | None) -> tuple[int | None, list[int]]:
    """Returns the first delay of a doubling backoff, and the delays of a listed one, in milliseconds."""
    if isinstance(backoff, Sequence):
        return None, [round(1000 * delay) for delay in backoff]
    return milliseconds(backoff), []
