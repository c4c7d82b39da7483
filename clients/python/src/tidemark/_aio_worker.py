"""The worker of the interface for asyncio."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from ._handlers import Handler
from ._handles import WorkerHandle
from ._hosts import refuse_trio
from ._runtime import runtime
from ._waiting import wait_async


def handler_of(function: Callable[..., object]) -> Handler:
    refuse_trio()
    return Handler(function, asyncio.get_running_loop())


class Worker(WorkerHandle):
    """Calls a handler in the background. Its waiting methods raise the error that has stopped it."""

    async def ready(self) -> None:
        """Waits until a broker has accepted the worker, and a new group's start is fixed."""
        await wait_async(runtime.submit(self._core.ready()))

    async def wait(self) -> None:
        """Waits until the worker has ended."""
        await wait_async(runtime.submit(self._core.wait()))

    async def close(self, timeout: float | None = None) -> None:
        """Gives running handlers `timeout` or `shutdown_timeout` seconds, and gives back all other work.

        In the worker's own handler, it does not wait.
        """
        self.stop(timeout)
        if not self._core.is_caller:
            await self.wait()
