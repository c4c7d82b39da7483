"""Calls with one request and one response.

A frozen broker looks like a slow one, so a deadline would be too long for one or too short for the other.
A slow call is hedged instead: a copy goes to the next address, and the first response counts.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable
from typing import Any, Generic, Literal, TypeVar

import grpc
from google.protobuf.message import Message

from ._connections import Connection, Connections, Retries, path_of
from ._errors import TidemarkError, UnavailableError, from_status, network_error, timed_out
from ._runtime import first_of

R = TypeVar("R", bound=Message)

Repeat = Literal["hedged", "in turn", "if refused"]
"""Whether the attempts of a call may overlap, must follow each other, or must not both take effect."""

HEDGE_SECONDS = 1.0
SLOW_BYTES_PER_SECOND = 1024 * 1024
MAX_COPIES = 4
HEALTH_CHECK = "/grpc.health.v1.Health/Check"
FIRST_TIMEOUT_SECONDS: dict[Repeat, float] = {"hedged": 30, "in turn": 3, "if refused": 120}


class Call(Generic[R]):
    """One request with all its attempts."""

    def __init__(
        self, connections: Connections, request: Message, response: type[R], repeat: Repeat, deadline: float
    ) -> None:
        self._connections = connections
        self._path = path_of(request)
        self._request = request.SerializeToString()
        self._response = response
        self._kind: Any = type(request)
        self._age_ms: int | None = getattr(request, "retry_age_ms", None)
        self._first_sent_at: float | None = None
        self._repeat = repeat
        self._deadline = deadline
        self._attempt_timeout = FIRST_TIMEOUT_SECONDS[repeat]
        self._patience = HEDGE_SECONDS + len(self._request) / SLOW_BYTES_PER_SECOND
        self._latest: Connection | None = None

    async def run(self) -> R:
        """Returns the first response. Raises a final error at once, and a temporary one at the deadline."""
        method = self._path.rpartition("/")[2]
        retries = Retries(self._connections, method)
        attempts: set[asyncio.Task[R | TidemarkError]] = set()
        failure: TidemarkError = timed_out(
            f"no broker has answered {method} in time; it may still take effect"
        )
        due_at = 0.0
        try:
            while (now := time.monotonic()) < self._deadline:
                if now >= due_at:
                    if not attempts or self._prepare_hedge(len(attempts)):
                        attempts.add(asyncio.create_task(self._attempt()))
                    due_at = now + self._patience
                timeout = min(due_at, self._deadline) - now
                if not attempts:
                    await asyncio.sleep(timeout)
                    continue
                done, attempts = await asyncio.wait(attempts, timeout=timeout, return_when="FIRST_COMPLETED")
                for outcome in [attempt.result() for attempt in done]:
                    if not isinstance(outcome, TidemarkError):
                        return outcome
                    failure = outcome
                if done:
                    is_uncertain = isinstance(failure, UnavailableError) and not failure.was_refused
                    if self._repeat == "if refused" and is_uncertain:
                        raise failure
                    due_at = time.monotonic() + retries.delay_after(failure)
            raise retries.cause or failure
        finally:
            for attempt in attempts:
                attempt.cancel()

    def _prepare_hedge(self, copies: int) -> bool:
        """Moves on from a silent connection, and returns whether a copy of the request could help."""
        if self._repeat != "hedged" or copies >= MAX_COPIES or self._latest is None:
            return False
        if self._latest.users and time.monotonic() - self._latest.answered_at < HEDGE_SECONDS / 2:
            # A broker that answers other calls is only slow. A single address can stand for several brokers.
            return len(self._connections.addresses) == 1
        self._connections.replace(self._latest)
        return True

    def _next_request(self) -> bytes:
        """Tells the broker the age of a repeated add, so that it refuses one that it might not recognize."""
        if self._age_ms is None or self._first_sent_at is None:
            self._first_sent_at = time.monotonic()
            return self._request
        age_ms = self._age_ms + 1 + int(1000 * (time.monotonic() - self._first_sent_at))
        # Protobuf merges concatenated messages, and the last value of a field counts.
        return self._request + bytes(self._kind(retry_age_ms=age_ms).SerializeToString())

    async def _attempt(self) -> R | TidemarkError:
        began = time.monotonic()
        try:
            metadata = await self._connections.security.metadata()
            with self._connections.use() as connection:
                self._latest = connection
                method: grpc.UnaryUnaryMultiCallable[bytes, bytes] = connection.channel.unary_unary(
                    self._path
                )
                timeout = min(self._attempt_timeout, self._deadline - time.monotonic())
                outcome = _outcome(method.future(self._next_request(), timeout, metadata))
                if self._repeat == "if refused":
                    outcome = _while_alive(connection, outcome, self._patience)
                response = await outcome
                connection.answered_at = time.monotonic()
                return self._response.FromString(response)
        except TidemarkError as error:
            # A slow link or a quota can make every attempt need more time.
            needed = time.monotonic() - began + getattr(error, "retry_after", 0)
            self._attempt_timeout = max(self._attempt_timeout, min(1.5 * needed, 600))
            return error


async def _while_alive(connection: Connection, outcome: Awaitable[bytes], patience: float) -> bytes:
    """Waits for a call that cannot be hedged, as long as the connection answers health checks in any way."""
    call = asyncio.ensure_future(outcome)
    try:
        while not await first_of(call, timeout=patience):
            check: grpc.UnaryUnaryMultiCallable[bytes, bytes] = connection.channel.unary_unary(HEALTH_CHECK)
            if not await first_of(call, _end_of(check.future(b"")), timeout=3 * patience):
                raise network_error(f"{connection.address} is silent; the call may still take effect")
        return call.result()
    finally:
        call.cancel()


async def _outcome(call: grpc.Future[bytes]) -> bytes:
    await _end_of(call)
    try:
        return call.result()
    except grpc.RpcError as error:
        raise from_status(error) from None


async def _end_of(call: grpc.Future[bytes]) -> None:
    loop, ended = asyncio.get_running_loop(), asyncio.Event()

    def on_end(_: object) -> None:
        loop.call_soon_threadsafe(ended.set)

    call.add_done_callback(on_end)
    try:
        await ended.wait()
    finally:
        call.cancel()
