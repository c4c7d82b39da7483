"""The protocol of a group's member: it sorts records by partition, acknowledges them and gives them back."""

from __future__ import annotations

import abc
import asyncio
import hashlib
import itertools
from collections.abc import Iterable, Sequence
from operator import attrgetter
from typing import Literal

from ._backlog import Acknowledgements, Backlog, Origin
from ._errors import UnavailableError, log, require_range
from ._handlers import Handler
from ._options import milliseconds
from ._partition import Partition, Place
from ._runtime import runtime
from ._topic import TopicCore, log_notice
from ._worker import WorkerCore
from .v1 import records_pb2 as pb

# The acknowledgements for a part of a message wait this long for the rest.
ACKNOWLEDGE_SECONDS = 0.05
MAX_MEMBER_CHARACTERS = 249


class GroupMember(WorkerCore):
    """Runs one task for each partition with records, so that no partition waits for another."""

    def __init__(self, topics: Sequence[TopicCore], handler: Handler, join: pb.ConsumeJoin) -> None:
        subject = f"the worker of {join.group} on {', '.join(join.topics)}"
        super().__init__(topics[0].session, handler, pb.ConsumeRecordsResponse, subject)
        self._topics = {topic.name: topic for topic in topics}
        self._join = join
        self._counts_attempts = False
        self._partitions: dict[Place, Partition] = {}
        self._awaits_assignment = False
        """The current stream has not said yet which of the partitions the member still has."""
        self._active: set[Place] = set()
        """The places that have a task. A task outlasts the assignment, so that turns never overlap."""
        self._acknowledgements = Acknowledgements()
        self._flush_timer: asyncio.TimerHandle | None = None
        self._pauses_all = False
        self._pauses: dict[int, bool] = {}
        self._announced_pauses: list[pb.ConsumerPartition] = []
        # Reading a field of each record is costly, so the topic is read only if there are several.
        self._place_of = attrgetter("topic", "partition") if len(topics) > 1 else attrgetter("partition")

    @abc.abstractmethod
    async def _take_turn(self, partition: Partition) -> None:
        """Processes some records, and ends the backlog's turn."""

    def start(self) -> None:
        if self._join.member:
            self._join.member = self._free_member_name()
        super().start()

    def _free_member_name(self) -> str:
        """Workers with the same name would fence each other. The suffix is the same after a restart."""
        others = [
            each._join
            for each in list(self._session.workers)
            if isinstance(each, GroupMember) and not each.has_ended
        ]
        taken = {join.member for join in others if join.group == self._join.group}
        name, copy = self._join.member, 0
        while name in taken:
            suffix = hashlib.sha256(f"{sorted(self._topics)} {copy}".encode()).hexdigest()[:8]
            name, copy = f"{self._join.member[: MAX_MEMBER_CHARACTERS - 9]}-{suffix}", copy + 1
        return name

    def set_paused(self, is_paused: bool, partitions: tuple[int, ...]) -> None:
        for partition in partitions:
            require_range("partition", partition, 0, 2**31 - 1)
            self._pauses[partition] = is_paused
        if not partitions:
            self._pauses_all, self._pauses = is_paused, {}
        runtime.loop.call_soon_threadsafe(self._apply_pauses)

    def _is_paused(self, partition: Partition) -> bool:
        return (
            self._pauses.get(partition.number, self._pauses_all)
            or bool(partition.back_off)
            or self._is_clogged
        )

    def _back_off(self, partition: Partition, seconds: float) -> None:
        """Pauses the partition, so that its records neither take memory nor delay a rebalance."""

        def end() -> None:
            partition.back_off = None
            self._apply_pauses()

        partition.back_off = runtime.loop.call_later(seconds, end)
        self._apply_pauses()

    def _apply_pauses(self) -> None:
        places = sorted(place for place, each in self._partitions.items() if self._is_paused(each))
        paused = [pb.ConsumerPartition(topic=topic, partition=number) for topic, number in places]
        if paused != self._announced_pauses:
            self._announced_pauses = paused
            self._send(pb.ConsumeRecordsRequest(pause=pb.ConsumerPartitions(partitions=paused)))
        for partition in self._partitions.values():
            self._activate(partition)

    def _send(self, request: pb.ConsumeRecordsRequest) -> None:
        if self._series.current:
            self._series.current.send(request)

    def _report(
        self,
        partition: Partition,
        record: pb.ReceivedRecord,
        attempt: int,
        event: Literal["begun", "failed", "postponed", "timed_out"],
        delay: float = 0,
    ) -> None:
        """Reports an attempt, now or after the next resume. A broker of version 0.1.0 gets no reports."""
        if not self._counts_attempts:
            return
        report = partition.report = pb.AttemptReport(delivery_id=record.delivery_id, attempt=attempt)
        if event == "begun":
            report.begun.SetInParent()
        else:
            getattr(report, event).CopyFrom(pb.AttemptDelay(delay_ms=milliseconds(delay)))
        partition.is_given_up = event == "timed_out"
        self._flush()  # A report is only valid for the oldest record that is not acknowledged.
        if self._is_accepted:
            self._send(pb.ConsumeRecordsRequest(attempt=report))

    async def _prepare(self) -> None:
        for topic in [] if self._token else self._topics.values():
            # A plain topic with such a name would keep its queue from being created.
            if not topic.name.endswith(("-dead", "-job-events")):
                await topic.ensure()

    def _first_request(self) -> pb.ConsumeRecordsRequest:
        self._drop_waiting()
        self._acknowledgements.take()
        self._awaits_assignment = True
        backlogs = [partition.backlog for partition in self._partitions.values()]
        join = pb.ConsumeJoin(
            resume_token=self._token,
            stream_number=self._stream_number,
            processed_delivery_ids=list(self._acknowledgements.unconfirmed),
            held_delivery_ids=[record.delivery_id for each in backlogs for record in each.records],
            paused=self._announced_pauses,
        )
        join.MergeFrom(self._join)
        return pb.ConsumeRecordsRequest(join=join)

    def _on_break(self) -> None:
        self._drop_waiting()

    def _on_stop(self) -> None:
        self._flush()

    def _drop_waiting(self) -> None:
        """The next stream delivers these records again, unless another member has them by then."""
        for partition in self._partitions.values():
            backlog, report = partition.backlog, partition.report
            backlog.is_recalled = False
            # A report can only be repeated for a record that the member still holds.
            is_reported = report and backlog.records and backlog.records[0].delivery_id == report.delivery_id
            backlog.drop_waiting(keep=1 if is_reported else 0)

    def _on_response(self, response: pb.ConsumeRecordsResponse) -> None:
        match response.WhichOneof("kind"):
            case "records":
                self._on_records(response.records)
            case "acknowledged":
                self._acknowledgements.confirm(response.acknowledged.delivery_ids)
            case "attempt_stored":
                for partition in self._partitions.values():
                    if partition.report == response.attempt_stored:
                        partition.report = None
            case "joined":
                self._on_joined(response.joined)
            case "assigned":
                self._on_assigned({(each.topic, each.partition) for each in response.assigned.positions})
            case "recalled":
                for each in response.recalled.partitions:
                    if recalled := self._partitions.get((each.topic, each.partition)):
                        recalled.backlog.is_recalled = True
                        self._release(recalled.backlog)
                self._flush()
            case "revoked":
                for position in response.revoked.positions:
                    self._end_assignment((position.topic, position.partition))
            case "lost":
                self._on_lost(response.lost)
            case "topic_deleted":
                log.warning("%s waits for %s, which was deleted", self._subject, response.topic_deleted.topic)
                self._topics[response.topic_deleted.topic].forget()
            case _:
                log_notice(self._subject, response)

    def _on_joined(self, joined: pb.ConsumerJoined) -> None:
        self._token, self._counts_attempts = joined.resume_token, joined.counts_attempts
        if self._is_accepted:
            return  # Only the token has changed.
        self._is_accepted = True
        for partition in self._partitions.values():
            report = partition.report = partition.report if joined.counts_attempts else None
            partition.is_given_up = report is not None and report.HasField("timed_out")
            if report:
                self._send(pb.ConsumeRecordsRequest(attempt=report))

    def _on_assigned(self, places: set[Place]) -> None:
        if self._awaits_assignment:
            self._awaits_assignment = False
            # No `revoked` arrives for a partition that has moved between two streams. If the member holds
            # records of it, they get a `lost`, which causes another resume.
            for place in self._partitions.keys() - places:
                if not self._partitions[place].backlog.records:
                    self._end_assignment(place)
        for place in places:
            self._partition_at(place)
        self._apply_pauses()

    def _partition_at(self, place: Place) -> Partition:
        if place not in self._partitions:
            self._partitions[place] = Partition(place)
        return self._partitions[place]

    def _end_assignment(self, place: Place) -> None:
        if partition := self._partitions.pop(place, None):
            partition.drop_backlog()
            partition.report = None
            if partition.back_off:
                partition.back_off.cancel()

    def _on_records(self, message: pb.ReceivedRecords) -> None:
        origin = Origin(message.delivery_id, len(message.records))
        for _, run in itertools.groupby(message.records, self._place_of):
            records = list(run)
            partition = self._partition_at((records[0].topic, records[0].partition))
            partition.backlog.extend(records, origin)
            self._activate(partition)

    def _on_lost(self, lost: pb.LostDeliveries) -> None:
        log.warning(
            "%s has lost records, which will be processed again: %s", self._subject, lost.error.message
        )
        ids = set(lost.delivery_ids)
        self._acknowledgements.confirm(ids)
        for partition in self._partitions.values():
            if partition.report and partition.report.delivery_id in ids:
                partition.report, partition.is_given_up = None, False
            if any(record.delivery_id in ids for record in partition.backlog.records):
                self._start_over(partition, lost.error.name, lost.error.message)

    def _start_over(self, partition: Partition, name: str, message: str) -> None:
        """Drops a backlog and resumes, so that the broker delivers whatever still belongs to this member."""
        partition.drop_backlog()
        self._is_accepted = False
        if self._series.current:
            error = UnavailableError(name, message)
            error.was_refused = True
            self._series.current.fail(error)

    def _release(self, backlog: Backlog) -> None:
        if first := backlog.drop_waiting():
            self._send(pb.ConsumeRecordsRequest(release=pb.DeliveryIds(delivery_ids=[first.delivery_id])))

    def _is_workable(self, partition: Partition) -> bool:
        is_held_back = self._is_stopping or partition.is_given_up or self._is_paused(partition)
        return bool(partition.backlog.records) and not is_held_back

    def _activate(self, partition: Partition) -> None:
        if partition.place not in self._active and self._is_workable(partition):
            self._active.add(partition.place)
            self._spawn(self._work_on(partition.place))

    async def _work_on(self, place: Place) -> None:
        while (partition := self._partitions.get(place)) and self._is_workable(partition):
            backlog = partition.backlog
            await self._take_turn(partition)
            if backlog.is_recalled and not backlog.is_lost:
                self._release(backlog)
                self._flush()
        self._active.remove(place)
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
