"""The worker of the blocking interface."""

from __future__ import annotations

from collections.abc import Callable

from ._handlers import Handler
from ._handles import WorkerHandle
from ._runtime import runtime
from ._waiting import wait


def handler_of(function: Callable[..., object]) -> Handler:
    return Handler(function, None)


class Worker(WorkerHandle):
    """Calls a handler in the background. Its waiting methods raise the error that has stopped it."""

    def ready(self) -> None:
        """Waits until a broker has accepted the worker, and a new group's start is fixed."""
        wait(runtime.submit(self._core.ready()))

    def wait(self) -> None:
        """Waits until the worker has ended."""
        wait(runtime.submit(self._core.wait()))

    def close(self, timeout: float | None = None) -> None:
        """Gives running handlers `timeout` or `shutdown_timeout` seconds, and gives back all other work.

        In the worker's own handler, it does not wait.
        """
        self.stop(timeout)
        if not self._core.is_caller:
            self.wait()
