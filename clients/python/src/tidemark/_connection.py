"""One connection, and the health checks that tell a dead host from a slow call."""

from __future__ import annotations

import asyncio
import itertools
import math
import time
from collections.abc import Callable

import grpc

from ._channels import check_health
from ._errors import from_status, network_error
from ._runtime import first_of, runtime

# Silence is counted in these steps instead of by a clock, so a pause of this process counts only once.
CHECK_SECONDS = 1.0
DEAD_AFTER_CHECKS = 3


class Connection:
    """A channel to one address. All of its calls share one health check, which outlasts them."""

    def __init__(
        self, address: str, channel: grpc.Channel, on_silence: Callable[[Connection, int], None]
    ) -> None:
        """`on_silence` gets the number of steps for which the host has not answered a health check."""
        self.address = address
        self.channel = channel
        self.users = 0
        self.answered_at = -math.inf
        """When the host has last sent anything."""
        self._on_silence = on_silence
        self._watched: dict[grpc.Future[bytes], float] = {}
        self._is_in_doubt = False
        self._checks: asyncio.Task[None] | None = None
        runtime.process.add_channel(channel)

    def doubt(self) -> None:
        """Checks the host at once, because a caller has left without an answer."""
        self._is_in_doubt = True
        self._begin_checks()

    async def outcome(self, call: grpc.Future[bytes], patience: float | None = None) -> bytes:
        """Waits for a call. It fails if the host ignores a health check for `patience` steps."""
        if patience is not None:
            self._watched[call] = patience
            self._begin_checks()
        try:
            await _end_of(call)
            response = call.result()
        except grpc.FutureCancelledError:
            raise network_error(f"{self.address} is silent; the call may still take effect") from None
        except grpc.RpcError as error:
            raise from_status(error) from None
        finally:
            self._watched.pop(call, None)
        self.answered_at = time.monotonic()
        return response

    async def close(self) -> None:
        if self._checks:
            self._checks.cancel()
        await runtime.process.close_channel(self.channel)

    def _begin_checks(self) -> None:
        if self._checks is None or self._checks.done():
            self._checks = asyncio.create_task(self._run_checks())

    async def _run_checks(self) -> None:
        while self._is_in_doubt or self._watched:
            if self._is_in_doubt or time.monotonic() - self.answered_at >= CHECK_SECONDS:
                await self._check()
            await asyncio.sleep(CHECK_SECONDS)

    async def _check(self) -> None:
        process, asked_at = runtime.process, time.monotonic()
        call = check_health(self.channel)
        ended = asyncio.create_task(_end_of(call))
        process.calls += 1
        try:
            for steps in itertools.count(1):
                if await first_of(ended, timeout=CHECK_SECONDS) or self.answered_at > asked_at:
                    break
                self._on_silence(self, steps)
                for watched, patience in self._watched.items():
                    if steps >= patience:
                        watched.cancel()
            # Any other status, such as UNIMPLEMENTED from a proxy, shows that the host is alive.
            if call.done() and call.code() == grpc.StatusCode.UNAVAILABLE:  # type: ignore[attr-defined]
                self._on_silence(self, DEAD_AFTER_CHECKS)
            else:
                self.answered_at = time.monotonic()
        finally:
            self._is_in_doubt = False
            process.calls -= 1
            ended.cancel()
            call.cancel()


async def _end_of(call: grpc.Future[bytes]) -> None:
    loop, ended = asyncio.get_running_loop(), asyncio.Event()

    def on_end(_: object) -> None:
        loop.call_soon_threadsafe(ended.set)

    call.add_done_callback(on_end)
    try:
        await ended.wait()
    finally:
        call.cancel()
