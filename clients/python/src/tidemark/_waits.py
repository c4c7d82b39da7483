"""Waits for the end of a job without a thread.

gRPC's blocking API needs a thread for each stream, but none for a call with one response. WaitForJob has
exactly one response if it ends before its first heartbeat. So a wait is a series of such calls, and the
connection's health check replaces the heartbeats of all its waits.
"""

from __future__ import annotations

import asyncio
import math
import time

import grpc

from ._connection import DEAD_AFTER_CHECKS, Connection
from ._connections import Connections, Retries, path_of
from ._errors import TidemarkError, WaitTimeoutError, network_error
from .v1 import queues_pb2 as pb
from .v1.types_pb2 import Liveness

# The first heartbeat can be 1.5 s early, and many proxies end a call that is idle for 60 s.
POLL_SECONDS = 50
RARE_HEARTBEATS = Liveness(heartbeat_interval_ms=60_000)


class JobWait:
    """One wait with all its calls."""

    def __init__(self, connections: Connections, queue: str, id: str) -> None:
        self._connections = connections
        self._request = pb.WaitForJobRequest(queue=queue, id=id, liveness=RARE_HEARTBEATS)
        self._retries = Retries(connections, f"the wait for the job {id}")
        self._failed_at = -math.inf
        self._connection: Connection | None = None
        """The connection of the latest call, unless that call has failed."""

    async def final_event(self, timeout: float | None) -> pb.QueueJobEvent:
        """Raises WaitTimeoutError at the timeout, or the cause of an outage."""
        deadline = time.monotonic() + (math.inf if timeout is None else timeout)
        while (left := deadline - time.monotonic()) > 0:
            try:
                return await asyncio.wait_for(self._poll(), min(left, POLL_SECONDS))
            except asyncio.TimeoutError:
                if self._connection and self._connection.answered_at > self._failed_at:
                    self._retries.reset()
        text = f"the job {self._request.id} has not ended within {timeout} s, and may still run"
        raise self._retries.cause or WaitTimeoutError("REQUEST_TIMED_OUT", text)

    async def _poll(self) -> pb.QueueJobEvent:
        while True:
            try:
                return await self._call()
            except TidemarkError as error:
                self._connection, self._failed_at = None, time.monotonic()
                await asyncio.sleep(self._retries.delay_after(error))

    async def _call(self) -> pb.QueueJobEvent:
        metadata = await self._connections.security.metadata()
        with self._connections.use() as connection:
            self._connection = connection
            method: grpc.UnaryUnaryMultiCallable[bytes, bytes] = connection.channel.unary_unary(
                path_of(self._request)
            )
            call = method.future(self._request.SerializeToString(), None, metadata)
            outcome = await connection.outcome(call, DEAD_AFTER_CHECKS)
            response = pb.WaitForJobResponse.FromString(outcome or b"")
            if not response.HasField("ended"):
                raise network_error("the stream has ended early")
            return response.ended
