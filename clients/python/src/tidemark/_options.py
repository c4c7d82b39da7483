"""The keyword options that both interfaces accept. All durations are in seconds."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from os import PathLike
from typing import Any, Literal, TypedDict, TypeVar
from uuid import UUID

from ._errors import invalid
from ._middleware import Middleware

Headers = Mapping[str, str | bytes | None]
Start = Literal["earliest", "latest"] | datetime | Mapping[int, int]
Backoff = float | Sequence[float]
Serializer = Callable[[Any], bytes | str | None]
Path = str | PathLike[str]
Options = TypeVar("Options", bound=Mapping[str, object])


class ConnectOptions(TypedDict, total=False):
    tls: bool
    """Use TLS. A certificate, a login or `server_name` implies it."""
    ca_file: Path | None
    cert_file: Path | None
    key_file: Path | None
    server_name: str | None
    user: str | None
    password: str | None
    token: str | Callable[[], str] | None
    """A function is called in a thread, when its token is a minute old or was rejected."""
    client_id: str | None
    namespace: str | None
    send_timeout: float
    """How long a call keeps trying. The default is 120, for which topics remember record IDs."""
    shutdown_timeout: float
    """How long a shutdown lets running handlers finish, up to 7 days. The default is 30."""
    transaction_prefix: str | None
    middleware: Sequence[Middleware]
    """It wraps every send and every call of a handler. The first one is the outermost."""


class TopicOptions(TypedDict, total=False):
    acks: Literal["all", 0, 1]
    partitions: int
    replication_factor: int
    configs: Mapping[str, str | int]
    serializer: Serializer


class QueueOptions(TypedDict, total=False):
    attempts: int
    backoff: Backoff
    jitter: float
    max_active: int
    deduplication_window: float
    partitions: int
    replication_factor: int
    serializer: Serializer


class TypedOptions(TypedDict, total=False):
    """The overloads of `topic` and `queue` list these apart, because they decide the type of the data."""

    type: Any
    deserializer: Callable[[bytes], Any]


class AllTopicOptions(TopicOptions, TypedOptions):
    pass


class AllQueueOptions(QueueOptions, TypedOptions):
    pass


class RecordOptions(TypedDict, total=False):
    headers: Headers | None
    routing_key: str | None
    delay: float | None
    """Consumers get the record after this time, up to 366 days."""
    at: datetime | None


class SendOptions(RecordOptions, total=False):
    key: str | bytes | UUID | None
    id: str | UUID | None
    """A record with the key and ID of a recent one is dropped. The default is random."""
    partition: int | None


class ReadOptions(TypedDict, total=False):
    start: Start
    follow: bool
    partitions: Sequence[int]
    limit: int


class GroupOptions(TypedDict, total=False):
    concurrency: int
    """How many partitions are processed at the same time, from 1 to 1,000. The default is 16."""
    attempts: int
    """From 1 to 100. The default is 5."""
    backoff: Backoff
    """The first delay, which doubles up to an hour, or a list whose last delay repeats. The default is 10."""
    dead_letter_topic: str
    start: Start
    max_processing_time: float
    member: str


class CronOptions(TypedDict, total=False):
    key: str | UUID | None
    """Jobs with the same key run one after the other."""
    headers: Headers | None
    priority: int | None
    """From 0 to 9. Higher priorities run first, and the default is 4."""
    attempts: int | None
    backoff: Backoff | None
    jitter: float | None
    timeout: float | None
    """The time limit of each attempt, which replaces the worker's `max_processing_time`."""


class JobOptions(CronOptions, total=False):
    id: str | UUID | None
    name: str | None
    delay: float | None
    at: datetime | None
    debounce: float | None
    """The job is due after this time, and replaces the waiting job with its `id`."""
    revision: int | None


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
