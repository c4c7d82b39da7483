"""Calls with one request and one response.

A frozen broker looks like a slow one, so a deadline would be too long for one or too short for the other.
A slow call is hedged instead: a copy goes to the next address, and the first response counts.
"""

from __future__ import annotations

import asyncio
import time
from typing import Any, Generic, Literal, TypeVar

import grpc
from google.protobuf.message import Message

from ._connection import DEAD_AFTER_CHECKS, Connection
from ._connections import Connections, Retries, path_of
from ._errors import TidemarkError, UnavailableError, timed_out

R = TypeVar("R", bound=Message)

Repeat = Literal["hedged", "in turn", "if refused"]
"""Whether the attempts of a call may overlap, must follow each other, or must not both take effect."""

HEDGE_SECONDS = 1.0
SLOW_BYTES_PER_SECOND = 1024 * 1024
MAX_COPIES = 4
FIRST_TIMEOUT_SECONDS: dict[Repeat, float] = {"hedged": 30, "in turn": 3, "if refused": 120}


class Call(Generic[R]):
    """One request with all its attempts."""

    def __init__(
        self,
        connections: Connections,
        request: Message,
        response: type[R],
        repeat: Repeat,
        deadline: float,
        first_timeout: float | None = None,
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
        self._attempt_timeout = first_timeout or FIRST_TIMEOUT_SECONDS[repeat]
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
                call = method.future(self._next_request(), timeout, metadata)
                # A call that cannot be hedged waits only as long as its host is alive.
                patience = DEAD_AFTER_CHECKS * self._patience if self._repeat == "if refused" else None
                return self._response.FromString(await connection.outcome(call, patience))
        except TidemarkError as error:
            # A slow link or a quota can make every attempt need more time.
            needed = time.monotonic() - began + getattr(error, "retry_after", 0)
            self._attempt_timeout = max(self._attempt_timeout, min(1.5 * needed, 600))
            return error
