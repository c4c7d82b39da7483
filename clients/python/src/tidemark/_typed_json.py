"""Reads JSON as a given type, which undoes the conversions of `_data.py`.

A converter takes a parsed JSON value, and returns the typed value or raises. Fractions are parsed as Decimal,
so that a Decimal field keeps all digits of a number that another language has written.
"""

from __future__ import annotations

import collections.abc
import dataclasses
import enum
import inspect
import json
import re
import types
import typing
from collections.abc import Callable
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from functools import lru_cache
from typing import Any
from uuid import UUID

from ._data import Deserializer
from ._errors import invalid

Converter = Callable[[Any], Any]

# A converter raises one of these for a value that does not fit its type.
_MISMATCHES = (TypeError, ValueError, ArithmeticError)


def choose_deserializer(kind: Any, deserializer: Deserializer | None) -> Deserializer:
    """Resolves the options `type` and `deserializer`. Raises InvalidRequestError for an unsupported type."""
    if kind is None:
        return deserializer or json.loads
    if deserializer is not None:
        raise invalid("both type and deserializer are set; set only one")
    return _deserializer(kind)


@lru_cache(maxsize=256)
def _deserializer(kind: Any) -> Deserializer:
    if kind is bytes:
        return bytes
    if hasattr(kind, "model_validate_json"):
        validate = _model_validator(kind)
        return lambda value: None if value == b"null" else validate(value)
    convert = _converter(kind, {})
    return lambda value: None if value == b"null" else convert(json.loads(value, parse_float=Decimal))


def _converter(kind: Any, classes: dict[Any, Converter]) -> Converter:
    """`classes` has the classes that were seen before, because a class can contain itself."""
    origin, arguments = typing.get_origin(kind) or kind, typing.get_args(kind)
    if kind in (Any, object) or isinstance(kind, typing.TypeVar):
        return _untyped
    if kind in _SCALARS:
        accepted, convert = _SCALARS[kind]
        return lambda value: convert(_require(value, *accepted))
    if isinstance(kind, typing.NewType):
        return _converter(kind.__supertype__, classes)
    if origin is typing.Literal:
        return lambda value: arguments[arguments.index(value)]
    if isinstance(kind, enum.EnumMeta):
        return lambda value: kind(_untyped(value))
    if hasattr(kind, "model_validate_json"):
        validate = _model_validator(kind)
        return lambda value: validate(json.dumps(_untyped(value)))
    if dataclasses.is_dataclass(origin) or typing.is_typeddict(origin):
        return classes.get(origin) or _class_converter(origin, classes)
    parts = [_converter(each, classes) for each in arguments if each is not ...]
    if origin in (typing.Union, types.UnionType):
        return _union_converter(arguments, parts)
    if origin is tuple and arguments and ... not in arguments:
        return lambda value: tuple(
            part(each) for part, each in zip(parts, _require(value, list), strict=True)
        )
    if origin in (list, tuple, collections.abc.Sequence):
        [item], collect = parts or [_untyped], tuple if origin is tuple else list
        return lambda value: collect(map(item, _require(value, list)))
    if origin in (dict, collections.abc.Mapping):
        key, item = parts or [_untyped, _untyped]
        # JSON has only text as keys, so a number or bool was written as its JSON text.
        keys = [key, lambda text: key(json.loads(text))]
        return lambda value: {
            _first_match(keys, text): item(each) for text, each in _require(value, dict).items()
        }
    raise invalid(f"the type {kind!r} cannot be read from JSON; use a Pydantic model, or pass a deserializer")


def _class_converter(kind: Any, classes: dict[Any, Converter]) -> Converter:
    def convert(value: Any) -> Any:
        arguments = {}
        for name, each in _require(value, dict).items():
            # Unknown keys are ignored, so that a producer can add a field before its consumers know it.
            if name in fields:
                try:
                    arguments[name] = fields[name](each)
                except _MISMATCHES as error:
                    raise TypeError(f"{kind.__name__}.{name}: {error}") from error
        return kind(**arguments)

    classes[kind] = convert
    try:
        hints = typing.get_type_hints(kind)
    except NameError as error:
        raise invalid(
            f"the fields of {kind.__name__} have an unknown type: {error}; define it first"
        ) from error
    names = (
        [each.name for each in dataclasses.fields(kind) if each.init]
        if dataclasses.is_dataclass(kind)
        else hints
    )
    fields = {name: _converter(hints[name], classes) for name in names}
    return convert


def _union_converter(kinds: tuple[Any, ...], parts: list[Converter]) -> Converter:
    """A class ignores unknown keys, so the first one that accepts an object could drop some of its data."""
    members = list(zip(map(_field_names, kinds), parts, strict=True))
    classes = [(names, part) for names, part in members if names is not None]
    others = [part for names, part in members if names is None]

    def convert(value: Any) -> Any:
        if len(classes) < 2 or not isinstance(value, dict):
            return _first_match(parts, value)
        ranked = sorted(classes, key=lambda each: (len(value.keys() - each[0]), len(each[0] - value.keys())))
        return _first_match([part for _, part in ranked] + others, value)

    return convert


def _field_names(kind: Any) -> set[str] | None:
    """Returns None for a type that is not a class with fields."""
    kind = typing.get_origin(kind) or kind
    if dataclasses.is_dataclass(kind):
        return {each.name for each in dataclasses.fields(kind)}
    if hasattr(kind, "model_fields"):
        return {key for name, each in kind.model_fields.items() for key in (name, each.alias or name)}
    return set(kind.__annotations__) if typing.is_typeddict(kind) else None


def _model_validator(model: Any) -> Callable[[str | bytes], Any]:
    # A model is stored with the names of its fields, which Pydantic accepts beside aliases since 2.11.
    options = (
        {"by_name": True} if "by_name" in inspect.signature(model.model_validate_json).parameters else {}
    )
    return lambda text: model.model_validate_json(text, **options)


def _first_match(converters: list[Converter], value: Any) -> Any:
    errors = []
    for convert in converters:
        try:
            return convert(value)
        except _MISMATCHES as error:
            errors.append(str(error))
    raise TypeError(", and ".join(errors))


def _require(value: Any, *accepted: type) -> Any:
    if type(value) not in accepted:
        raise TypeError(f"{_untyped(value)!r:.50} is not of the type {accepted[0].__name__}")
    return value


def _untyped(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _untyped(each) for key, each in value.items()}
    if isinstance(value, list):
        return [_untyped(each) for each in value]
    return float(value) if isinstance(value, Decimal) else value


def _iso_text(text: str) -> str:
    """Python 3.10 reads neither the `Z` of other languages nor every number of fractional digits."""
    return re.sub(r"\.\d+", lambda fraction: fraction[0][:7].ljust(7, "0"), text.replace("Z", "+00:00"))


# Years and months have no fixed length, and a timedelta has no digits below a microsecond.
_DURATION = re.compile(r"(-?)P(?=.)(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:\.(\d{1,6})0*)?S)?)?")


def _duration(text: str) -> timedelta:
    if not (match := _DURATION.fullmatch(text)):
        raise ValueError(f"{text!r:.50} is not a duration such as P1DT2H3M4.5S")
    sign, *whole, fraction = match.groups("0")
    days, hours, minutes, seconds = map(int, whole)
    size = timedelta(days, seconds, int(fraction.ljust(6, "0")), minutes=minutes, hours=hours)
    return -size if sign else size


# Each type has the JSON types that it accepts, and its conversion.
_SCALARS: dict[Any, tuple[tuple[type, ...], Converter]] = {
    types.NoneType: ((types.NoneType,), _untyped),
    bool: ((bool,), bool),
    int: ((int,), int),
    float: ((float, int, Decimal), _untyped),
    str: ((str,), str),
    Decimal: ((Decimal, str, int), Decimal),
    UUID: ((str,), UUID),
    date: ((str,), date.fromisoformat),
    time: ((str,), lambda text: time.fromisoformat(_iso_text(text))),
    timedelta: ((str,), _duration),
    datetime: ((str,), lambda text: datetime.fromisoformat(_iso_text(text))),
}
