"""The types of Python as data. The shared suite compares the stored values of all libraries."""

from __future__ import annotations

import enum
import json
import signal
from dataclasses import dataclass, field, make_dataclass
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Annotated, Any, Literal, TypedDict
from uuid import UUID

import pytest

import tidemark
from tidemark.testing import make_job, make_record

offline = tidemark.connect("127.0.0.1:1")
NOON = datetime(2027, 1, 4, 12, 0, 0, 123456, timezone.utc)


class Color(enum.Enum):
    RED = 1


@dataclass
class Order:
    id: UUID
    total: Decimal
    at: datetime
    window: tuple[date, time]
    color: Color = Color.RED
    kind: Literal["a", "b"] = "a"
    counts: dict[int, list[float]] = field(default_factory=dict)
    extra: Any = None
    replaces: Order | None = None


def order(**fields):
    return Order(UUID(int=7), Decimal("0.10"), NOON, (NOON.date(), NOON.time()), **fields)


def read(kind, text):
    return make_record(text.encode(), topic=offline.topic("t", type=kind)).data


def test_a_dataclass_comes_back_with_its_types():
    sent = order(counts={1: [0.1]}, extra={"ratio": 0.1, "big": 2**70}, replaces=order())
    assert make_record(sent, topic=offline.topic("t", type=Order)).data == sent
    assert make_job([sent], queue=offline.queue("q", type=list[Order])).data == [sent]
    assert make_job(queue=offline.queue("q", type=Order)).data is None


@pytest.mark.parametrize("key", [UUID(int=7), NOON, NOON.date(), Decimal("0.10"), timedelta(1), Color.RED])
def test_the_keys_of_a_dict_come_back_with_their_type(key):
    kind = make_dataclass("Report", [("orders", dict[type(key), Order])])
    sent = [kind({key: order()})]
    assert make_record(sent, topic=offline.topic("t", type=list[kind])).data == sent


@pytest.mark.parametrize("data", [{Decimal(1): 1, "1": 2}, {Decimal(1): 1, 1.5: 2, "1.5": 3}, {(1, 2): 3}])
def test_keys_that_collide_or_have_no_text_are_refused(data):
    with pytest.raises(tidemark.InvalidRequestError, match="keys"):
        make_record(data)


@pytest.mark.parametrize("sent", [timedelta(0), timedelta(microseconds=-1), timedelta.max, timedelta.min])
def test_a_timedelta_comes_back_exactly(sent):
    assert make_record(sent, topic=offline.topic("t", type=timedelta)).data == sent


def test_a_timedelta_is_a_duration_of_iso_8601():
    assert make_record(timedelta(days=1, minutes=1.5)).value == b'"P1DT90S"'
    assert read(timedelta, '"-PT2H03M4.5S"') == -timedelta(hours=2, minutes=3, seconds=4.5)
    with pytest.raises(tidemark.UnrecoverableError, match="not a duration"):
        read(timedelta, '"P1M"')


def test_a_pydantic_model_comes_back_with_its_types():
    pydantic = pytest.importorskip("pydantic")
    aliased = (datetime, pydantic.Field(alias="createdAt"))
    model = pydantic.create_model("Model", id=(UUID, ...), total=(Decimal, ...), at=aliased)
    sent = model(id=UUID(int=7), total=Decimal("0.10"), createdAt=NOON)
    assert make_record(sent, topic=offline.topic("t", type=model)).data == sent
    assert make_record([sent], topic=offline.topic("t", type=list[model])).data == [sent]


@pytest.mark.parametrize("kind", [float, Any])
def test_a_pydantic_model_does_not_turn_nan_into_null(kind):
    model = pytest.importorskip("pydantic").create_model("Model", ratio=(kind, ...))
    with pytest.raises(tidemark.InvalidRequestError):
        make_record(model(ratio=float("nan")))


def test_a_secret_is_not_replaced_with_its_mask():
    pydantic = pytest.importorskip("pydantic")
    masked = pydantic.create_model("Masked", tokens=(list[pydantic.SecretStr], ...))
    with pytest.raises(tidemark.InvalidRequestError, match="field_serializer"):
        make_record(masked(tokens=["abc"]))
    reveal = pydantic.PlainSerializer(lambda secret: secret.get_secret_value(), when_used="json")
    revealed = pydantic.create_model("Revealed", token=(Annotated[pydantic.SecretStr, reveal], ...))
    assert make_record(revealed(token="abc")).value == b'{"token":"abc"}'


@pytest.mark.parametrize("style", ["dataclass", "pydantic"])
def test_a_union_of_classes_gives_the_class_with_the_same_fields(style):
    def define(**fields):
        if style == "pydantic":
            return pytest.importorskip("pydantic").create_model("Event", **fields)
        return make_dataclass("Event", [(name, *rest) for name, rest in fields.items()])

    created, shipped = define(id=(int, 0)), define(id=(int, 0), carrier=(str, ""))
    for kind in (created | shipped, shipped | None | created):
        assert read(kind, '{"id":1}') == created(id=1)
        assert read(kind, '{"id":1,"carrier":"x","added later":1}') == shipped(id=1, carrier="x")


def test_values_of_other_languages_are_read_exactly():
    assert read(Decimal, "0.12345678901234567890123") == Decimal("0.12345678901234567890123")
    assert read(datetime, '"2027-01-04T12:00:00.123456000Z"') == NOON
    assert read(TypedDict("Event", {"at": date}), '{"at":"2027-01-04"}') == {"at": NOON.date()}
    known = json.loads(make_record(order()).value)
    assert read(Order, json.dumps({**known, "added later": 1})) == order()


@pytest.mark.parametrize(("kind", "text"), [(int, "1.5"), (int, "true"), (str, "1"), (Order, "{}")])
def test_a_value_of_another_type_is_not_converted(kind, text):
    with pytest.raises(tidemark.UnrecoverableError):
        read(kind, text)


def test_the_error_names_the_field_that_does_not_fit():
    known = json.loads(make_record(order()).value)
    with pytest.raises(tidemark.UnrecoverableError, match=r"Order\.replaces: Order\.id: badly formed"):
        read(Order, json.dumps({**known, "replaces": {**known, "id": "7"}}))


def test_a_type_without_a_json_form_is_refused_at_once():
    with pytest.raises(tidemark.InvalidRequestError, match="pass a deserializer"):
        offline.topic("t", type=list[complex])


@pytest.mark.parametrize(
    "data", [{1: "a", "1": "b"}, [{"null": 1, None: 2}], {1}, [b"x"], "\ud800", [tidemark.TOMBSTONE]]
)
def test_data_that_json_would_change_is_refused(data):
    with pytest.raises(tidemark.InvalidRequestError, match="cannot be serialized"):
        make_record(data)


def test_only_the_serializer_of_other_data_can_make_a_tombstone():
    topic = offline.topic("t", serializer=lambda data: None)
    assert make_record("gone", topic=topic).is_tombstone
    with pytest.raises(tidemark.InvalidRequestError):
        make_record(tidemark.NULL, topic=topic)


def test_a_serializer_that_says_later_uses_no_attempt():
    def later(data):
        raise tidemark.RetryAfter(3)

    with pytest.raises(tidemark.Postpone):
        make_job().transaction.send(offline.topic("t", serializer=later), 1)


def test_the_error_of_a_signal_handler_is_not_blamed_on_the_data():
    def expire(number, frame):
        raise TimeoutError

    def interrupted(value):
        signal.raise_signal(signal.SIGUSR1)

    previous = signal.signal(signal.SIGUSR1, expire)
    try:
        with pytest.raises(TimeoutError):
            make_record(1, topic=offline.topic("t", serializer=interrupted))
        with pytest.raises(TimeoutError):
            _ = make_record(1, topic=offline.topic("t", deserializer=interrupted)).data
    finally:
        signal.signal(signal.SIGUSR1, previous)
