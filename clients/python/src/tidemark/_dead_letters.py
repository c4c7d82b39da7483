"""Stores the records that a group has given up on, with the same headers as the Node client."""

from __future__ import annotations

import hashlib
import math
from collections.abc import Awaitable, Callable

from ._errors import InvalidRequestError, UnrecoverableError, log
from ._handlers import describe
from ._records import Record, to_headers
from ._session import Session
from ._topic import TopicCore
from ._transaction import Output
from .v1 import records_pb2 as pb

_PREFIX = "__dlq.errors."
# Brokers would delay, expire or drop the dead letter because of these headers.
_ACTIVE_HEADERS = ("tidemark.deliver.", "tidemark.delay.", "tidemark.expire.", "tidemark.job.id")
_EARLIER_FAILURE = "the last attempt has crashed its process, timed out or failed in another member"
_CONFIGS = {
    "cleanup.policy": "delete",
    "max.message.bytes": str(8 * 1024 * 1024),
    "retention.ms": "-1",
    "retention.bytes": "-1",
}


class DeadLetters:
    def __init__(self, session: Session, topic: str, group: str) -> None:
        self.topic = TopicCore(session, topic, type=bytes, partitions=1, configs=_CONFIGS)
        self._group = group

    async def store(
        self,
        message: pb.ReceivedRecord,
        attempts: int,
        error: BaseException | None,
        commit: Callable[[list[Output]], Awaitable[None]] | None,
    ) -> None:
        """Uses `commit`, if there is one. Outlasts any outage, because the record must not be skipped.

        The error is None if the last attempt was not made in this assignment of the partition.
        """
        record = Record[bytes](message, bytes)
        facts = {
            "topic": record.topic,
            "partition": record.partition,
            "offset": record.offset,
            "group": self._group,
            "delivery.count": attempts,
            "reason": "rejected" if isinstance(error, UnrecoverableError) else "deliveries exhausted",
            "message": _EARLIER_FAILURE if error is None else describe(error),
        }
        origin = {_PREFIX + name: str(value) for name, value in facts.items()}
        own = [header for header in message.headers if header.key not in origin]
        letter = pb.NewRecord(key=record.key_bytes, value=record.value, headers=own + to_headers(origin))
        for header in letter.headers:
            if header.key.startswith(_ACTIVE_HEADERS):
                header.key = _PREFIX + header.key
        id = hashlib.sha256(f"{self._group} {record!r} {message.timestamp_ms}".encode()).hexdigest()

        def write(letter: pb.NewRecord) -> Awaitable[object]:
            return commit([(self.topic, letter)]) if commit else self.topic.store(letter, id, math.inf)

        try:
            await write(letter)
        except InvalidRequestError as refusal:
            log.error("the dead letter of %r has only its position: %s", record, refusal)
            origin[_PREFIX + "omitted.bytes"] = str(message.ByteSize())
            await write(pb.NewRecord(headers=to_headers(origin)))
