"""The records that a group's worker holds, from their arrival until their acknowledgement is confirmed."""

from __future__ import annotations

import itertools
import threading
from collections.abc import Iterable, Sequence

from ._visit import Visit
from .v1.records_pb2 import ReceivedRecord


class Origin:
    """The message in which records have arrived."""

    def __init__(self, delivery_id: bytes, count: int) -> None:
        self.delivery_id = delivery_id
        self.count = count


class Backlog:
    """The unacknowledged records of one partition, in order.

    The first `begun` records belong to the current turn. The handler's thread takes more of them, while the
    library's loop can take back the records that have not begun.
    """

    def __init__(self) -> None:
        self.records: list[ReceivedRecord] = []
        self.begun = 0
        self.is_recalled = False
        self.is_lost = False
        self.visit: Visit | None = None
        self._held = 0
        self._origins: list[Origin] = []
        self._lock = threading.Lock()

    def extend(self, records: Sequence[ReceivedRecord], origin: Origin) -> None:
        self.is_recalled = False
        self._origins += [origin] * len(records)
        self.records.extend(records)

    def begin(self, visit: Visit, limit: int) -> list[ReceivedRecord]:
        with self._lock:
            if visit.is_lost:
                return []
            records = self.records[self.begun : self.begun + limit]
            self.begun += len(records)
            return records

    def hold_first(self) -> ReceivedRecord:
        """Keeps the first record through a recall or resume, until the turn ends."""
        self._held = 1
        return self.records[0]

    def begun_after(self, count: int) -> list[ReceivedRecord]:
        with self._lock:
            return self.records[count : self.begun]

    def drop_waiting(self, keep: int = 0) -> ReceivedRecord | None:
        """Forgets the records that have not begun, except the first `keep`. Returns the first dropped one."""
        with self._lock:
            start = max(self.begun, self._held, keep)
            first = self.records[start] if start < len(self.records) else None
            del self.records[start:], self._origins[start:]
            return first

    def end_turn(self, count: int) -> tuple[list[ReceivedRecord], list[Origin]]:
        """Removes and returns the first records, which are done. The others wait again."""
        with self._lock:
            self.begun, self._held, self.visit = 0, 0, None
            finished = self.records[:count], self._origins[:count]
            del self.records[:count], self._origins[:count]
            return finished


class Acknowledgements:
    """Collects processed records. A whole message needs only its own ID, which costs the broker far less."""

    def __init__(self) -> None:
        self.unconfirmed: dict[bytes, None] = {}
        self._unsent: dict[Origin, list[ReceivedRecord]] = {}

    def add(self, records: Iterable[ReceivedRecord], origins: Iterable[Origin]) -> None:
        remaining = iter(records)
        for origin, run in itertools.groupby(origins):
            self._unsent.setdefault(origin, []).extend(itertools.islice(remaining, len(list(run))))

    def take(self, *, only_whole: bool = False) -> list[bytes]:
        """Returns the IDs to send, which stay in `unconfirmed` for a resume."""
        ids: list[bytes] = []
        for origin, records in list(self._unsent.items()):
            if len(records) == origin.count:
                ids.append(origin.delivery_id)
            elif only_whole:
                continue
            else:
                ids += [record.delivery_id for record in records]
            del self._unsent[origin]
        self.unconfirmed.update(dict.fromkeys(ids))
        return ids

    def confirm(self, ids: Iterable[bytes]) -> None:
        for id in ids:
            self.unconfirmed.pop(id, None)
