"""Lets a record that may crash the process run alone, so that a crash costs no other record an attempt."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator

from ._runtime import Changes, first_of

# A turn that has been running this long is slow, and must not stop all others. So suspects do not wait for
# it, and if it is a suspect itself, it shares the gate from then on.
PATIENCE_SECONDS = 10.0


class Gate:
    """All group workers of a client share one gate, in the library's loop."""

    def __init__(self) -> None:
        self._entered_at: dict[object, float] = {}
        """The turns that are running, the oldest first."""
        self._suspects = asyncio.Lock()
        self._holder: object | None = None
        """The suspect that has the lock. It runs alone, or waits for the running turns to end."""
        self._changes = Changes()

    @contextlib.asynccontextmanager
    async def enter(self, *, alone: bool, is_last_attempt: bool) -> AsyncIterator[bool]:
        """Waits until the turn may run. Yields whether it has the client to itself.

        A last attempt stays alone however slow it is, or the crash of another record would make it dead.
        """
        turn, timer = object(), None
        if not (is_alone := alone and await self._take(turn)):
            await self._changes.until(lambda: self._holder is None)
        self._entered_at[turn] = time.monotonic()
        if is_alone and not is_last_attempt:
            timer = asyncio.get_running_loop().call_later(PATIENCE_SECONDS, self._open)
        try:
            yield is_alone
        finally:
            del self._entered_at[turn]
            if timer:
                timer.cancel()
            if self._holder is turn:
                self._open()
            elif self._holder:
                self._changes.notify()

    async def _take(self, turn: object) -> bool:
        """Closes the gate. Opens it again and returns False if a slow turn is running."""
        await asyncio.sleep(0)  # The turns that have waited for the previous suspect go first.
        await self._suspects.acquire()
        self._holder, is_alone = turn, False
        try:
            is_alone = await self._wait_until_empty()
        finally:
            if not is_alone:
                self._open()
        return is_alone

    def _open(self) -> None:
        self._holder = None
        self._changes.notify()
        self._suspects.release()

    async def _wait_until_empty(self) -> bool:
        while self._entered_at:
            left = next(iter(self._entered_at.values())) + PATIENCE_SECONDS - time.monotonic()
            if left <= 0:
                return False
            await first_of(self._changes.until(lambda: not self._entered_at), timeout=left)
        return True
