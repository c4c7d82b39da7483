"""Lets a record that may crash the process run alone, so that a crash costs no other record an attempt."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator

from ._runtime import Changes, first_of

# A suspect does not wait for a handler that has been running this long, because that would stop all others.
PATIENCE_SECONDS = 10.0


class Gate:
    """All group workers of a client share one gate, in the library's loop."""

    def __init__(self) -> None:
        self._entered_at: dict[object, float] = {}
        """The turns that are running, the oldest first."""
        self._suspects = asyncio.Lock()
        self._is_closed = False
        self._changes = Changes()

    @contextlib.asynccontextmanager
    async def enter(self, *, alone: bool) -> AsyncIterator[bool]:
        """Waits until the turn may run. Yields whether it has the client to itself."""
        if alone:
            await asyncio.sleep(0)  # The turns that have waited for the previous suspect go first.
            async with self._suspects:
                self._is_closed = True
                try:
                    if await self._wait_until_empty():
                        yield True
                        return
                finally:
                    self._is_closed = False
                    self._changes.notify()
        await self._changes.until(lambda: not self._is_closed)
        self._entered_at[turn := object()] = time.monotonic()
        try:
            yield False
        finally:
            del self._entered_at[turn]
            if self._is_closed:
                self._changes.notify()

    async def _wait_until_empty(self) -> bool:
        while self._entered_at:
            left = next(iter(self._entered_at.values())) + PATIENCE_SECONDS - time.monotonic()
            if left <= 0:
                return False
            await first_of(self._changes.until(lambda: not self._entered_at), timeout=left)
        return True
