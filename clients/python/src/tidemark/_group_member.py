"""The protocol of a group's member: it sorts records by partition, acknowledges them and gives them back."""

from __future__ import annotations

import abc
import asyncio
import itertools
from collections.abc import Iterable
from operator import attrgetter

from ._backlog import Acknowledgements, Backlog, Origin
from ._errors import UnavailableError, log, require_range
from ._handlers import Handler
from ._runtime import runtime
from ._topic import TopicCore, log_notice
from ._worker import WorkerCore
from .v1 import records_pb2 as pb

# The acknowledgements for a part of a message wait this long for the rest.
ACKNOWLEDGE_SECONDS = 0.05


class GroupMember(WorkerCore):
    """Runs one task for each partition with records, so that no partition waits for another."""

    def __init__(self, topic: TopicCore, handler: Handler, join: pb.ConsumeJoin) -> None:
        subject = f"the worker of {join.group} on {topic.name}"
        super().__init__(topic.session, handler, pb.ConsumeRecordsResponse, subject)
        self._topic = topic
        self._join = join
        self._has_joined = False
        self._assigned: set[int] = set()
        self._backlogs: dict[int, Backlog] = {}
        self._active: set[int] = set()
        self._acknowledgements = Acknowledgements()
        self._flush_timer: asyncio.TimerHandle | None = None
        self._pauses_all = False
        self._pauses: dict[int, bool] = {}
        self._backing_off: set[int] = set()
        self._announced_pauses: list[pb.ConsumerPartition] = []

    @abc.abstractmethod
    async def _take_turn(self, backlog: Backlog) -> None:
        """Processes some records, and ends the backlog's turn."""

    def set_paused(self, is_paused: bool, partitions: tuple[int, ...]) -> None:
        for partition in partitions:
            require_range("partition", partition, 0, 2**31 - 1)
            self._pauses[partition] = is_paused
        if not partitions:
            self._pauses_all, self._pauses = is_paused, {}
        runtime.loop.call_soon_threadsafe(self._apply_pauses)

    def _is_paused(self, partition: int) -> bool:
        return self._pauses.get(partition, self._pauses_all) or partition in self._backing_off

    def _back_off(self, partition: int, seconds: float) -> None:
        """Pauses the partition, so that its records neither take memory nor delay a rebalance."""

        def end() -> None:
            self._backing_off.discard(partition)
            self._apply_pauses()

        self._backing_off.add(partition)
        runtime.loop.call_later(seconds, end)
        self._apply_pauses()

    def _apply_pauses(self) -> None:
        numbers = sorted(filter(self._is_paused, self._assigned))
        paused = [pb.ConsumerPartition(topic=self._topic.name, partition=number) for number in numbers]
        if paused != self._announced_pauses:
            self._announced_pauses = paused
            self._send(pb.ConsumeRecordsRequest(pause=pb.ConsumerPartitions(partitions=paused)))
        for partition in self._backlogs:
            self._activate(partition)

    def _send(self, request: pb.ConsumeRecordsRequest) -> None:
        if self._series.current:
            self._series.current.send(request)

    async def _prepare(self) -> None:
        # A plain topic with such a name would keep its queue from being created.
        if not self._token and not self._topic.name.endswith(("-dead", "-job-events")):
            await self._topic.ensure()

    def _first_request(self) -> pb.ConsumeRecordsRequest:
        self._drop_waiting()
        self._acknowledgements.take()
        join = pb.ConsumeJoin(
            resume_token=self._token,
            stream_number=self._stream_number,
            processed_delivery_ids=list(self._acknowledgements.unconfirmed),
            held_delivery_ids=[
                record.delivery_id for each in self._backlogs.values() for record in each.records
            ],
            paused=self._announced_pauses,
        )
        join.MergeFrom(self._join)
        return pb.ConsumeRecordsRequest(join=join)

    def _on_break(self) -> None:
        self._has_joined = False
        self._drop_waiting()

    def _on_stop(self) -> None:
        self._flush()

    def _drop_waiting(self) -> None:
        """The next stream delivers these records again, unless another member has them by then."""
        for backlog in self._backlogs.values():
            backlog.is_recalled = False
            backlog.drop_waiting()

    def _on_response(self, response: pb.ConsumeRecordsResponse) -> None:
        match response.WhichOneof("kind"):
            case "records":
                self._on_records(response.records)
            case "acknowledged":
                self._acknowledgements.confirm(response.acknowledged.delivery_ids)
            case "joined":
                self._token, self._has_joined = response.joined.resume_token, True
            case "assigned":
                self._assigned.update(each.partition for each in response.assigned.positions)
                self._apply_pauses()
            case "recalled":
                for each in response.recalled.partitions:
                    if backlog := self._backlogs.get(each.partition):
                        backlog.is_recalled = True
                        self._release(backlog)
                self._flush()
            case "revoked":
                for position in response.revoked.positions:
                    self._assigned.discard(position.partition)
                    self._lose(position.partition)
            case "lost":
                self._on_lost(response.lost)
            case "topic_deleted":
                log.warning("%s waits, because the topic was deleted", self._subject)
                self._topic.forget()
            case _:
                log_notice(self._subject, response)

    def _on_records(self, message: pb.ReceivedRecords) -> None:
        origin = Origin(message.delivery_id, len(message.records))
        for partition, records in itertools.groupby(message.records, attrgetter("partition")):
            if partition not in self._backlogs:
                self._backlogs[partition] = Backlog(partition)
            self._backlogs[partition].extend(list(records), origin)
            self._activate(partition)

    def _on_lost(self, lost: pb.LostDeliveries) -> None:
        log.warning(
            "%s has lost records, which will be processed again: %s", self._subject, lost.error.message
        )
        ids = set(lost.delivery_ids)
        self._acknowledgements.confirm(ids)
        for backlog in list(self._backlogs.values()):
            if any(record.delivery_id in ids for record in backlog.records):
                self._start_over(backlog, lost.error.name, lost.error.message)

    def _lose(self, partition: int) -> None:
        if backlog := self._backlogs.pop(partition, None):
            backlog.is_lost = True
            backlog.drop_waiting()
            if backlog.run:
                backlog.run.interrupt()

    def _start_over(self, backlog: Backlog, name: str, message: str) -> None:
        """Drops a backlog and resumes, so that the broker delivers whatever still belongs to this member."""
        if backlog.is_lost:
            return
        self._lose(backlog.partition)
        self._has_joined = False
        if self._series.current:
            error = UnavailableError(name, message)
            error.was_refused = True
            self._series.current.fail(error)

    def _release(self, backlog: Backlog) -> None:
        if first := backlog.drop_waiting():
            self._send(pb.ConsumeRecordsRequest(release=pb.DeliveryIds(delivery_ids=[first.delivery_id])))

    def _workable(self, partition: int) -> Backlog | None:
        backlog = self._backlogs.get(partition)
        is_held_back = self._is_stopping or self._is_paused(partition)
        return backlog if backlog and backlog.records and not is_held_back else None

    def _activate(self, partition: int) -> None:
        if partition not in self._active and self._workable(partition):
            self._active.add(partition)
            self._spawn(self._work_on(partition))

    async def _work_on(self, partition: int) -> None:
        while backlog := self._workable(partition):
            await self._take_turn(backlog)
            if backlog.is_recalled and not backlog.is_lost:
                self._release(backlog)
                self._flush()
        self._active.remove(partition)
        if not self._active:
            self._flush()

    def _acknowledge(self, records: Iterable[pb.ReceivedRecord], origins: Iterable[Origin]) -> None:
        self._acknowledgements.add(records, origins)
        self._send_acknowledgements(self._acknowledgements.take(only_whole=True))
        self._flush_timer = self._flush_timer or runtime.loop.call_later(ACKNOWLEDGE_SECONDS, self._flush)

    def _flush(self) -> None:
        if self._flush_timer:
            self._flush_timer.cancel()
            self._flush_timer = None
        self._send_acknowledgements(self._acknowledgements.take())

    def _send_acknowledgements(self, ids: list[bytes]) -> None:
        if ids:
            self._send(pb.ConsumeRecordsRequest(acknowledge=pb.DeliveryIds(delivery_ids=ids)))

    def _unconfirmed(self) -> int:
        return len(self._acknowledgements.unconfirmed)
