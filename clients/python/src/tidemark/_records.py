"""Records as the application sees them, and their conversion to and from messages."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict, dataclass, is_dataclass
from datetime import datetime, timezone
from typing import Any, Generic, TypeVar

from ._errors import InvalidRequestError, UnrecoverableError, invalid
from ._options import Headers, Serializer, Start, milliseconds
from .v1 import records_pb2 as pb
from .v1.types_pb2 import Header

T = TypeVar("T")


def _plain(data: Any) -> Any:
    """Converts dataclasses and Pydantic's models, which handlers often return."""
    if hasattr(data, "model_dump"):
        return data.model_dump(mode="json")
    if is_dataclass(data) and not isinstance(data, type):
        return asdict(data)
    raise TypeError(f"a {type(data).__name__} has no JSON form; convert it to a dict, list, str or number")


to_json = json.JSONEncoder(separators=(",", ":"), allow_nan=False, ensure_ascii=False, default=_plain).encode
_UNREAD: Any = object()


def bytes_or_json(data: object) -> bytes | str:
    return bytes(data) if isinstance(data, (bytes, bytearray, memoryview)) else to_json(data)


def serialize(serializer: Serializer, data: object) -> bytes | None:
    try:
        value = None if data is None else serializer(data)
        return value.encode() if isinstance(value, str) else value
    except Exception as error:
        raise InvalidRequestError("INVALID_RECORD", f"the data cannot be serialized: {error}") from error


def deserialize(deserializer: Callable[[bytes], Any], value: bytes | None) -> Any:
    try:
        return None if value is None else deserializer(value)
    except Exception as error:
        raise UnrecoverableError(f"the value cannot be deserialized: {error}") from error


def to_bytes(option: str, value: object) -> bytes | None:
    if isinstance(value, str):
        return value.encode()
    if value is None or isinstance(value, bytes):
        return value
    raise invalid(f"{option} is {value!r}; pass a str or bytes")


def clip(text: str, characters: int) -> str:
    """Shortens a text, and replaces the lone surrogates that Protobuf would refuse."""
    return text[:characters].encode(errors="replace").decode()


def to_headers(headers: Headers | None) -> list[Header]:
    return [
        Header(key=key, value=to_bytes(f"the header {key}", value)) for key, value in (headers or {}).items()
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
    key: str | bytes | None = None,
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


class Record(Generic[T]):
    """A stored record. Its fields are decoded when they are used."""

    __slots__ = ("_data", "_deserializer", "_message", "attempt")

    def __init__(
        self, message: pb.ReceivedRecord, deserializer: Callable[[bytes], T], attempt: int = 1
    ) -> None:
        self._message = message
        self._deserializer = deserializer
        self._data: T = _UNREAD
        self.attempt = attempt
        """The number of this attempt in this worker, starting at 1."""

    @property
    def data(self) -> T:
        """The deserialized value, or None for a tombstone. Raises UnrecoverableError if it is invalid."""
        if self._data is _UNREAD:
            self._data = deserialize(self._deserializer, self.value)
        return self._data

    @property
    def value(self) -> bytes | None:
        return self._message.value or (b"" if self._message.HasField("value") else None)

    @property
    def key(self) -> str | None:
        """The key as text. Use `key_bytes` if it may not be UTF-8."""
        key = self.key_bytes
        return None if key is None else key.decode(errors="replace")

    @property
    def key_bytes(self) -> bytes | None:
        return self._message.key or (b"" if self._message.HasField("key") else None)

    @property
    def headers(self) -> dict[str, bytes | None]:
        """The application's headers. Of several with the same name, the last one counts."""
        return from_headers(self._message.headers)

    @property
    def topic(self) -> str:
        return self._message.topic

    @property
    def partition(self) -> int:
        return self._message.partition

    @property
    def offset(self) -> int:
        return self._message.offset

    @property
    def timestamp(self) -> datetime:
        return datetime.fromtimestamp(self._message.timestamp_ms / 1000, timezone.utc)

    def __repr__(self) -> str:
        return f"Record(topic={self.topic!r}, partition={self.partition}, offset={self.offset})"
