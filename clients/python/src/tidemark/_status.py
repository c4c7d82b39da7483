"""The state of a worker, for health checks."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

WorkerState = Literal["starting", "running", "reconnecting", "stopping", "stopped", "failed"]


@dataclass(frozen=True)
class WorkerStatus:
    """A worker at one moment."""

    state: WorkerState
    error: BaseException | None
    """The error that has stopped the worker, or else the last one of its connection. Never a handler's."""
    running: int
    """The number of handlers that are running, without the abandoned ones."""
    abandoned: int
    """The number of handlers that have ignored their time limit, and are still running."""
    is_healthy: bool
    """The state is `running`, and fewer than 100 handlers are abandoned."""
