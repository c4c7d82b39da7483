"""Collects records, and commits them all or not at all."""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from typing import TYPE_CHECKING, TypeVar

from ._data import Special, record_value
from ._errors import closed
from ._handles import TopicHandle
from ._middleware import Sends
from ._options import RecordOptions, known
from ._records import new_record
from ._session import Session
from ._topic import TopicCore, write_to
from .v1 import records_pb2 as pb

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")

Output = tuple[TopicCore, pb.NewRecord]


class Transaction:
    """Records that are stored together, when the block or the handler ends without an exception."""

    def __init__(self, sends: Sends | None = None) -> None:
        self._sends = sends
        """It keeps the middleware's blocks open until the commit. The transaction of a handler has none."""
        self._outputs: list[Output] = []
        self._has_ended = False

    def send(
        self,
        topic: TopicHandle[T],
        data: T | Special,
        *,
        key: str | bytes | uuid.UUID | None = None,
        **options: Unpack[RecordOptions],
    ) -> None:
        """Adds a record without waiting. Raises ClosedError after the transaction's end."""
        if self._has_ended:
            raise closed("transaction")
        known(options, RecordOptions)
        core = topic._core
        if core.session.middleware:
            with Sends(core.session.middleware) as sends:
                record = core.new_record(data, {"key": key, **options}, sends)
                if self._sends:
                    self._sends.adopt(sends)
        else:
            record = new_record(record_value(core.serializer, data), key, **options)
        self._outputs.append((core, record))

    def _end(self) -> list[Output]:
        self._has_ended = True
        return self._outputs


async def commit(
    session: Session, request: pb.CommitTransactionRequest, outputs: Sequence[Output], deadline: float
) -> None:
    """Adds the outputs to a request that has an identity, and repeats it until its outcome is known."""
    topics = {topic.name: topic for topic, _ in outputs}
    writes = {name: request.writes.add(topic=name) for name in topics}
    for topic, record in outputs:
        writes[topic.name].records.append(record)
    # A hedged copy would abort the attempt that is still running.
    await write_to(
        topics.values(),
        deadline,
        lambda: session.call(request, pb.CommitTransactionResponse, deadline, "in turn"),
    )


async def commit_alone(session: Session, outputs: Sequence[Output]) -> None:
    """Commits without a group. A few IDs are reused, because the cluster remembers each one for a week."""
    if not outputs:
        return
    idle, deadline = session.idle_writers, session.deadline()
    async with session.writer_slots:
        writer, number = idle.pop() if idle else (session.transaction_prefix + uuid.uuid4().hex, 0)
        sequence = pb.TransactionSequence(transactional_id=writer, number=number + 1)
        try:
            await commit(session, pb.CommitTransactionRequest(sequence=sequence), outputs, deadline)
        finally:
            idle.append((writer, number + 1))
