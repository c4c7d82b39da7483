"""Records as the application sees them, and their conversion to and from messages."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Any, Generic, Protocol, TypeVar
from uuid import UUID

from ._data import Deserializer, deserialize
from ._errors import invalid
from ._options import Headers, Start, milliseconds, require_text, to_utf8
from .v1 import records_pb2 as pb
from .v1.types_pb2 import Header

T = TypeVar("T")

_UNREAD: Any = object()
_EPOCH = datetime.fromtimestamp(0, timezone.utc)


def to_datetime(timestamp_ms: int) -> datetime:
    return _EPOCH + timedelta(milliseconds=timestamp_ms)


def to_bytes(option: str, value: object) -> bytes | None:
    if isinstance(value, str):
        return to_utf8(option, value)
    if value is None or isinstance(value, bytes):
        return value
    if isinstance(value, UUID):
        return str(value).encode()
    raise invalid(f"{option} is {value!r}; pass a str or bytes")


def clip(text: str, characters: int) -> str:
    """Shortens a text, and replaces the lone surrogates that Protobuf would refuse."""
    return text[:characters].encode(errors="replace").decode()


def to_headers(headers: Headers | None) -> list[Header]:
    return [
        Header(key=require_text("the name of a header", key), value=to_bytes(f"the header {key}", value))
        for key, value in (headers or {}).items()
    ]


def from_headers(headers: Iterable[Header]) -> dict[str, bytes | None]:
    """Leaves out Tidemark's own headers, so that a forwarded record does not inherit an ID or a delay."""
    return {
        header.key: header.value if header.HasField("value") else None
        for header in headers
        if not header.key.startswith("tidemark.")
    }


def new_record(
    value: bytes | None,
    key: str | bytes | UUID | None = None,
    *,
    headers: Headers | None = None,
    routing_key: str | None = None,
    delay: float | None = None,
    at: datetime | None = None,
) -> pb.NewRecord:
    if delay is not None and at is not None:
        raise invalid("both delay and at are set; set only one")
    if routing_key is not None:
        headers = {**(headers or {}), "routing-key": routing_key}
    return pb.NewRecord(
        key=to_bytes("key", key),
        value=value,
        headers=to_headers(headers),
        delay_ms=milliseconds(delay),
        deliver_at_ms=milliseconds(at),
    )


def start_position(start: Start) -> pb.StartPosition:
    if start == "earliest":
        return pb.StartPosition(earliest=pb.Earliest())
    if start == "latest":
        return pb.StartPosition(latest=pb.Latest())
    if isinstance(start, datetime):
        return pb.StartPosition(timestamp_ms=milliseconds(start))
    if isinstance(start, Mapping):
        positions = [pb.RecordPosition(partition=number, offset=offset) for number, offset in start.items()]
        return pb.StartPosition(offsets=pb.StartOffsets(positions=positions))
    raise invalid(f"start is {start!r}; use 'earliest', 'latest', a datetime or {{partition: offset}}")


@dataclass(frozen=True)
class Receipt:
    """Where a record is stored."""

    partition: int
    offset: int | None
    """It is None with `acks=0`, and for most duplicates."""
    is_duplicate: bool
    """An earlier call, or an earlier attempt of this call, has stored the record."""


def to_receipt(receipt: pb.RecordReceipt) -> Receipt:
    return Receipt(receipt.partition, receipt.offset if receipt.offset >= 0 else None, receipt.duplicate)


class Attempt(Protocol):
    """What a record or job knows about the call of its handler."""

    @property
    def attempt(self) -> int: ...
    @property
    def is_lost(self) -> bool: ...


@dataclass(frozen=True)
class FixedAttempt:
    """The attempt of a record or job that has no worker."""

    attempt: int = 1
    is_lost: bool = False


_FIRST_ATTEMPT = FixedAttempt()


class Record(Generic[T]):
    """A stored record. Its fields are decoded when they are used."""

    __slots__ = ("_attempt", "_data", "_deserializer", "_message")

    def __init__(
        self, message: pb.ReceivedRecord, deserializer: Deserializer, attempt: Attempt = _FIRST_ATTEMPT
    ) -> None:
        self._message = message
        self._deserializer = deserializer
        self._data: T = _UNREAD
        self._attempt = attempt

    @property
    def data(self) -> T:
        """The deserialized value, or None for a tombstone. Raises UnrecoverableError if it is invalid."""
        if self._data is _UNREAD:
            self._data = deserialize(self._deserializer, self.value)
        return self._data

    @property
    def is_tombstone(self) -> bool:
        """The record has no value, so it deletes its key. JSON's null is a value."""
        return not self._message.HasField("value") and not self._message.omitted_bytes

    @property
    def attempt(self) -> int:
        """The number of this attempt among all members of the group, starting at 1."""
        return self._attempt.attempt

    @property
    def is_lost(self) -> bool:
        """The time limit has passed or the partition has moved, so the handler should stop."""
        return self._attempt.is_lost

    @property
    def value(self) -> bytes | None:
        """The stored bytes, or None for a tombstone."""
        return self._message.value or (b"" if self._message.HasField("value") else None)

    @property
    def key(self) -> str | None:
        """The key as text. Use `key_bytes` if it may not be UTF-8."""
        key = self.key_bytes
        return None if key is None else key.decode(errors="replace")

    @property
    def key_bytes(self) -> bytes | None:
        """The stored key, or None for a record without a key."""
        return self._message.key or (b"" if self._message.HasField("key") else None)

    @property
    def headers(self) -> dict[str, bytes | None]:
        """The application's headers. Of several with the same name, the last one counts."""
        return from_headers(self._message.headers)

    @property
    def topic(self) -> str:
        """The name of the topic, with the namespace."""
        return self._message.topic

    @property
    def partition(self) -> int:
        return self._message.partition

    @property
    def offset(self) -> int:
        """The position of the record in its partition."""
        return self._message.offset

    @property
    def timestamp(self) -> datetime:
        """The time of the record in UTC, to the millisecond."""
        return to_datetime(self._message.timestamp_ms)

    def __reduce__(self) -> tuple[object, ...]:
        """A handler can pass its record to a process pool. The copy has no link to the worker."""
        return Record, (self._message, self._deserializer, FixedAttempt(self.attempt, self.is_lost))

    def __repr__(self) -> str:
        return f"Record(topic={self.topic!r}, partition={self.partition}, offset={self.offset})"
