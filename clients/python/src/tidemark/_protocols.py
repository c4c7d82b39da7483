"""What a session needs from the parts that it owns. They import the session, so it cannot import them."""

from __future__ import annotations

from typing import Protocol

from ._status import WorkerStatus


class OwnedWorker(Protocol):
    error: BaseException | None

    @property
    def has_ended(self) -> bool: ...

    @property
    def is_caller(self) -> bool: ...

    def status(self) -> WorkerStatus: ...

    def stop(self, timeout: float | None) -> None: ...

    async def wait(self) -> None: ...


class OwnedProducer(Protocol):
    subject: str

    def unconfirmed(self) -> int: ...

    async def drain(self, timeout: float) -> bool: ...

    async def close(self, timeout: float) -> None: ...
