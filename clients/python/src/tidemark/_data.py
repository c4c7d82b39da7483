"""Converts the application's data to and from stored values. A value that JSON would change is refused."""

from __future__ import annotations

import dataclasses
import enum
import json
import math
import re
from collections.abc import Callable, Iterator
from datetime import date, time, timedelta
from decimal import Decimal
from typing import Any, Final, Literal
from uuid import UUID

from ._django import is_lazy_text
from ._errors import InvalidRequestError, Postpone, RetryAfter, UnrecoverableError
from ._hosts import is_from_signal_handler
from ._options import Serializer

Deserializer = Callable[[bytes], Any]

_BINARY = (bytes, bytearray, memoryview)
_CONVERTED_KEYS = (date, time, timedelta, UUID, Decimal, enum.Enum)


class Special(enum.Enum):
    """The two things that None could mean as the data of a record."""

    TOMBSTONE = enum.auto()
    NULL = enum.auto()

    def __repr__(self) -> str:
        return f"tidemark.{self.name}"


TOMBSTONE: Final[Literal[Special.TOMBSTONE]] = Special.TOMBSTONE
"""The data of a record without a value, which deletes its key from a compacted topic."""
NULL: Final[Literal[Special.NULL]] = Special.NULL
"""The data of a record whose value is the JSON text `null`."""


def _leaves(data: object) -> Iterator[object]:
    if isinstance(data, (dict, list, tuple, set, frozenset)):
        for each in data.values() if isinstance(data, dict) else data:
            yield from _leaves(each)
    else:
        yield data


def _dump_model(model: Any) -> Any:
    """Pydantic would mask secrets, and turn NaN and infinities into null where a field has no exact type."""
    dumped = model.model_dump(mode="json")
    for value in _leaves(model.model_dump(mode="python")):
        if isinstance(value, float) and not math.isfinite(value):
            raise ValueError(f"{value} has no JSON form; convert it to None or a str")
        if hasattr(value, "get_secret_value") and (mask := str(value)) and mask in _leaves(dumped):
            raise ValueError(
                f"a {type(value).__name__} would be stored as {mask}; "
                "exclude its field, or reveal it with a field_serializer"
            )
    return dumped


def _iso_duration(duration: timedelta) -> str:
    """Django and Pydantic write ISO 8601 too. A number would not show its unit, and could be rounded."""
    sign, size = "-" if duration.days < 0 else "", abs(duration)
    fraction = f".{size.microseconds:06}" if size.microseconds else ""
    return f"{sign}P{size.days}DT{size.seconds}{fraction}S"


def _plain(data: Any) -> Any:
    """Converts a value that the `json` module does not know. Pydantic is recognized without importing it."""
    if data is NULL:
        return None
    if data is TOMBSTONE:
        raise TypeError("only the whole data of a record can be a tombstone")
    if isinstance(data, (date, time)):
        return data.isoformat()
    if isinstance(data, timedelta):
        return _iso_duration(data)
    if isinstance(data, (UUID, Decimal)) or is_lazy_text(data):
        return str(data)
    if isinstance(data, enum.Enum):
        return data.value
    if hasattr(data, "model_dump"):
        return _dump_model(data)
    if dataclasses.is_dataclass(data) and not isinstance(data, type):
        return {field.name: getattr(data, field.name) for field in dataclasses.fields(data)}
    raise TypeError(f"a {type(data).__name__} has no JSON form; convert it to a dict, list, str or number")


# A cycle fails with RecursionError, so the encoder need not look for one.
_encode = json.JSONEncoder(
    separators=(",", ":"), allow_nan=False, ensure_ascii=False, check_circular=False, default=_plain
).encode
# Only a key that was not a str can collide with another one, and then the text has such a key.
_find_converted_key = re.compile(r',"(?:[-\d][-+.\de]*|true|false|null)":').search


def _refuse_repeated_keys(pairs: list[tuple[str, object]]) -> None:
    seen = set()
    for key, _ in pairs:
        if key in seen:
            raise ValueError(f'two keys of a dict become "{key}" in JSON; use only keys of the type str')
        seen.add(key)


def _with_plain_keys(data: Any) -> Any:
    """Converts keys such as a UUID, which the `json` module does not pass to `_plain`."""
    if data is None or isinstance(data, (str, int, float)):
        return data
    if isinstance(data, (list, tuple)):
        return [_with_plain_keys(each) for each in data]
    if not isinstance(data, dict):
        return _with_plain_keys(_plain(data))
    pairs = [
        (_plain(key) if isinstance(key, _CONVERTED_KEYS) else key, _with_plain_keys(each))
        for key, each in data.items()
    ]
    _refuse_repeated_keys(pairs)
    return dict(pairs)


def to_json(data: object) -> str:
    try:
        text = _encode(data)
    except TypeError:
        text = _encode(_with_plain_keys(data))
    if _find_converted_key(text):
        json.loads(text, object_pairs_hook=_refuse_repeated_keys)
    return text


def bytes_or_json(data: object) -> bytes | str:
    """The default serializer."""
    return bytes(data) if isinstance(data, _BINARY) else to_json(data)


def _refusal(message: str) -> InvalidRequestError:
    return InvalidRequestError("INVALID_RECORD", message)


def serialize(serializer: Serializer, data: object) -> bytes | None:
    """Calls a serializer. If it says "later", the handler that has called it is postponed."""
    try:
        value = serializer(data)
        if isinstance(value, str):
            return value.encode()
        return value if value is None or type(value) is bytes else bytes(memoryview(value))
    except (RetryAfter, Postpone) as later:
        raise Postpone(later.delay) from later
    except Exception as error:
        if is_from_signal_handler(error):
            raise  # A time limit of the host, such as Celery's, says nothing about the data.
        raise _refusal(f"the data cannot be serialized: {error}") from error


def record_value(serializer: Serializer, data: object) -> bytes | None:
    """Returns the value of a record, which is None for a tombstone."""
    if data is None:
        raise _refusal(
            "the data is None, which is ambiguous; "
            "pass tidemark.TOMBSTONE to delete the key, or tidemark.NULL to store JSON's null"
        )
    if data is TOMBSTONE:
        return None
    if data is not NULL:
        return serialize(serializer, data)
    if (value := serialize(serializer, None)) is None:
        raise _refusal("the serializer has turned tidemark.NULL into a tombstone; let it return bytes")
    return value


def job_value(serializer: Serializer, data: object) -> bytes | None:
    """Returns the payload of a job. A job cannot delete anything, so None means that it has no data."""
    if data is TOMBSTONE:
        raise _refusal("a job cannot be a tombstone; pass None for a job without data")
    return b"null" if data is None or data is NULL else serialize(serializer, data)


def deserialize(deserializer: Deserializer, value: bytes | None) -> Any:
    """Calls a deserializer. If it says "later", the value is not to blame, so no attempt is used."""
    try:
        return None if value is None else deserializer(value)
    except (RetryAfter, Postpone) as later:
        raise Postpone(later.delay) from later
    except Exception as error:
        if is_from_signal_handler(error):
            raise
        raise UnrecoverableError(f"the value cannot be deserialized: {error}") from error
