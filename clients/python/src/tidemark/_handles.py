"""The parts of the public classes that never wait, and are therefore the same in both interfaces."""

from __future__ import annotations

import weakref
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from ._errors import invalid
from ._session import Session

if TYPE_CHECKING:
    from ._producer import Batch, ProducerCore
    from ._queue import QueueCore
    from ._status import WorkerStatus
    from ._topic import TopicCore
    from ._worker import WorkerCore

T = TypeVar("T")


class ClientHandle:
    def __init__(self, session: Session) -> None:
        self._session = session

    def is_healthy(self) -> bool:
        """Returns whether all workers are healthy. A failed one counts until it is closed or replaced."""
        workers = list(self._session.workers)
        return not self._session.failed_workers and all(worker.status().is_healthy for worker in workers)

    def _cores_of(self, topics: Sequence[TopicHandle[Any]]) -> list[TopicCore]:
        given = topics if isinstance(topics, Sequence) else [None]
        cores = [each._core for each in given if isinstance(each, TopicHandle)]
        if not cores or len({core.name for core in cores if core.session is self._session}) != len(given):
            raise invalid(
                f"topics is {topics!r}; pass a list with different results of this client's `topic`"
            )
        return cores


class TopicHandle(Generic[T]):
    def __init__(self, name: str, core: TopicCore) -> None:
        self.name = name
        self._core = core


class QueueHandle(Generic[T]):
    def __init__(self, name: str, core: QueueCore) -> None:
        self.name = name
        self._core = core


class ProducerHandle:
    def __init__(self, core: ProducerCore) -> None:
        self._core = core
        weakref.finalize(self, core.abandon).atexit = False


class DeliveryHandle:
    __slots__ = ("_place", "_producer")

    def __init__(self, producer: ProducerCore, place: tuple[Batch, int]) -> None:
        self._producer = producer
        self._place = place

    def done(self) -> bool:
        """Returns whether `result` would return or raise at once."""
        return self._place[0].is_settled


class WorkerHandle:
    def __init__(self, core: WorkerCore) -> None:
        self._core = core
        core.start()

    def status(self) -> WorkerStatus:
        """Returns the worker's state at once, without calling a broker."""
        return self._core.status()

    def pause(self, *partitions: int) -> None:
        """Starts no more work from these partitions, or from all. A queue's worker pauses as a whole."""
        self._core.set_paused(True, partitions)

    def resume(self, *partitions: int) -> None:
        """Undoes `pause` for these partitions, or for all."""
        self._core.set_paused(False, partitions)

    def stop(self, timeout: float | None = None) -> None:
        """Begins to close the worker without waiting, so a handler may call it."""
        self._core.stop(timeout)
        self._core.dismiss()
