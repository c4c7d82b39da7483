"""The parts of the public classes that never wait, and are therefore the same in both interfaces."""

from __future__ import annotations

from typing import TYPE_CHECKING, Generic, TypeVar

from ._session import CLOSE_SECONDS

if TYPE_CHECKING:
    from ._producer import Batch, ProducerCore
    from ._queue import QueueCore
    from ._topic import TopicCore
    from ._worker import WorkerCore

T = TypeVar("T")


class TopicHandle(Generic[T]):
    def __init__(self, name: str, core: TopicCore) -> None:
        self.name = name
        self._core = core


class QueueHandle(Generic[T]):
    def __init__(self, name: str, core: QueueCore) -> None:
        self.name = name
        self._core = core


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

    def pause(self, *partitions: int) -> None:
        """Starts no more work from these partitions, or from all. A queue's worker pauses as a whole."""
        self._core.set_paused(True, partitions)

    def resume(self, *partitions: int) -> None:
        """Undoes `pause` for these partitions, or for all."""
        self._core.set_paused(False, partitions)

    def stop(self, timeout: float = CLOSE_SECONDS) -> None:
        """Begins to close the worker without waiting, so a handler may call it."""
        self._core.stop(timeout)
