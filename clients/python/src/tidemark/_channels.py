"""The gRPC channels of a process, and their state during a fork.

While a channel has calls, one of its threads polls inside gRPC's core. A child that is forked at that moment
inherits a poller whose thread is gone, and its own calls then hang or abort the process. That thread also
runs the callbacks of calls, so a callback that waits keeps it outside the core until the fork is over.
"""

from __future__ import annotations

import threading
import time

import grpc

HEALTH_CHECK = "/grpc.health.v1.Health/Check"


def check_health(channel: grpc.Channel) -> grpc.Future[bytes]:
    """Starts a call that a broker answers at once, even without a login."""
    method: grpc.UnaryUnaryMultiCallable[bytes, bytes] = channel.unary_unary(HEALTH_CHECK)
    return method.future(b"")


class Pause:
    """The time around one fork."""

    def __init__(self, seconds: float) -> None:
        self.deadline = time.monotonic() + seconds
        self.has_begun = threading.Event()
        self.has_ended = threading.Event()

    def left(self) -> float:
        return max(0, self.deadline - time.monotonic())

    async def hold(self, channels: set[grpc.Channel]) -> None:
        """Runs in the library's loop, and blocks it too, because the loop starts all calls."""
        if all(self._park(channel) for channel in list(channels)):
            self.has_begun.set()
            self.has_ended.wait()

    def _park(self, channel: grpc.Channel) -> bool:
        caller = threading.get_ident()
        is_parked, was_too_late = threading.Event(), threading.Event()

        def wait(_: object) -> None:
            if threading.get_ident() == caller:
                was_too_late.set()  # The call has already ended, so gRPC runs the callback at once.
            else:
                is_parked.set()
                self.has_ended.wait()

        while self.left() and not self.has_ended.is_set():
            was_too_late.clear()
            call = check_health(channel)
            call.add_done_callback(wait)
            call.cancel()
            if not was_too_late.is_set():
                return is_parked.wait(self.left())
        return False
