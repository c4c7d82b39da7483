"""What a member knows about one partition. All of it ends with the partition's assignment."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

from ._backlog import Backlog
from .v1 import records_pb2 as pb

Place = tuple[str, int]
"""A topic and the number of one of its partitions."""


@dataclass
class Failure:
    """The last failure in a partition. The timestamp tells its record from one of a recreated topic."""

    offset_and_timestamp: tuple[int, int]
    attempt: int
    error: BaseException
    is_final: bool


class Partition:
    def __init__(self, place: Place) -> None:
        self.place = place
        self.topic, self.number = place
        self.backlog = Backlog()
        self.failure: Failure | None = None
        self.singles = range(0)
        """The offsets that have failed together, and get a turn each to find the cause."""
        self.back_off: asyncio.TimerHandle | None = None
        self.report: pb.AttemptReport | None = None
        """The latest report, until the broker has answered it."""
        self.is_given_up = False
        """A handler is stuck, and the broker is about to revoke the partition."""

    def failure_of(self, record: pb.ReceivedRecord) -> Failure | None:
        is_same = self.failure and self.failure.offset_and_timestamp == (record.offset, record.timestamp_ms)
        return self.failure if is_same else None

    def used_attempts(self, record: pb.ReceivedRecord) -> int:
        """The broker's count is older than a failure since the delivery, and is 0 in version 0.1.0."""
        failure = self.failure_of(record)
        return max(record.used_attempts, failure.attempt if failure else 0)

    def drop_backlog(self) -> None:
        """Voids the records that the member holds, and tells a running handler."""
        backlog, self.backlog = self.backlog, Backlog()
        backlog.is_lost = True
        backlog.drop_waiting()
        if backlog.visit:
            backlog.visit.interrupt()

    def __str__(self) -> str:
        return f"partition {self.number} of {self.topic}"
