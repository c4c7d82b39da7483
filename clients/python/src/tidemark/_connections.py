"""The connections of a client, which uses one address until it fails and then moves to the next one.

They use gRPC's blocking API. `grpc.aio` can replace the status of a busy stream with INTERNAL, and shares
its poller with the event loop of an application that uses it too.
"""

from __future__ import annotations

import contextlib
import math
import random
from collections.abc import Iterator, Sequence

import grpc
from google.protobuf.message import Message

from ._errors import (
    AuthenticationError,
    NetworkError,
    TidemarkError,
    UnavailableError,
    closed,
    invalid,
    log,
    raise_if_tls_mistake,
)
from ._runtime import runtime
from ._security import Security
from .v1 import admin_pb2, queues_pb2, records_pb2

MAX_MESSAGE_BYTES = 2**31 - 1
FIRST_BACKOFF_SECONDS = 0.05
# A consumer must resume within 5 s to keep its partitions.
MAX_BACKOFF_SECONDS = 1.0

_PATHS = {
    method.input_type.full_name: f"/{service.full_name}/{method.name}"
    for module in (admin_pb2, queues_pb2, records_pb2)
    for service in module.DESCRIPTOR.services_by_name.values()
    for method in service.methods
}


def path_of(request: Message) -> str:
    """Returns the gRPC method that takes this type of request."""
    return _PATHS[request.DESCRIPTOR.full_name]


class Connection:
    """A channel to one address."""

    def __init__(self, address: str, channel: grpc.Channel) -> None:
        self.address = address
        self.channel = channel
        self.users = 0
        self.answered_at = -math.inf


class Connections:
    """Hands out the current connection. A connection that was replaced closes after its last call."""

    def __init__(self, brokers: str | Sequence[str], security: Security) -> None:
        given = brokers.split(",") if isinstance(brokers, str) else brokers
        self.addresses = [address.strip() for address in given]
        for address in self.addresses or [""]:
            host, _, port = address.rpartition(":")
            if not host or "/" in host or not port.isdigit():
                raise invalid(f"the address {address!r} is invalid; use HOST:PORT, such as localhost:9290")
        self.security = security
        self.options: list[tuple[str, str | int]] = [
            ("grpc.max_receive_message_length", -1),
            ("grpc.enable_retries", 0),
            # A new channel gets new connections, and skips those addresses of a name that do not answer.
            ("grpc.use_local_subchannel_pool", 1),
            ("grpc.lb_policy_name", "round_robin"),
            ("grpc.max_reconnect_backoff_ms", 1000),
        ]
        if security.server_name:
            self.options.append(("grpc.ssl_target_name_override", security.server_name))
        self._index: int | None = None
        self._current: Connection | None = None
        self._open: set[Connection] = set()
        self.is_closed = False
        self.is_verified = False
        """A broker has answered, so the client's TLS options are right."""

    def open_channel(self, address: str, credentials: grpc.ChannelCredentials | None) -> grpc.Channel:
        if credentials is None:
            return grpc.insecure_channel(address, self.options)
        return grpc.secure_channel(address, credentials, self.options)

    def current(self) -> Connection:
        self.check_open()
        if self._current is None:
            count = len(self.addresses)
            self._index = random.randrange(count) if self._index is None else (self._index + 1) % count
            address = self.addresses[self._index]
            self._current = Connection(
                address, self.open_channel(address, self.security.channel_credentials())
            )
            self._open.add(self._current)
        return self._current

    @contextlib.contextmanager
    def use(self) -> Iterator[Connection]:
        """Lends the current connection to one call, and replaces it if another one could do better."""
        connection = self.current()
        connection.users += 1
        try:
            yield connection
            self.is_verified = True
        except UnavailableError as error:
            # New connections would add to an overload, and would evade a quota.
            if isinstance(error, NetworkError) or not error.was_refused:
                self.replace(connection)
            raise
        finally:
            connection.users -= 1
            self._close_if_unused(connection)

    def replace(self, connection: Connection) -> None:
        if connection is self._current:
            self._current = None
            self._close_if_unused(connection)

    def _close_if_unused(self, connection: Connection) -> None:
        if connection.users == 0 and connection is not self._current and connection in self._open:
            self._close(connection)

    def _close(self, connection: Connection) -> None:
        self._open.remove(connection)
        try:
            runtime.in_thread(connection.channel.close)
        except RuntimeError:
            # Python 3.12 starts no thread while it exits, and closing a channel needs gRPC's threads. The
            # timer keeps the channel from being finalized until the process has ended.
            runtime.loop.call_later(3600, connection.channel.close)

    def close(self) -> None:
        self.is_closed, self._current = True, None
        for connection in list(self._open):
            self._close(connection)

    def check_open(self) -> None:
        if self.is_closed:
            raise closed("client")


class Retries:
    """Decides whether and when a call or stream is tried again."""

    def __init__(self, connections: Connections, subject: str) -> None:
        self._connections = connections
        self._subject = subject
        self.reset()

    def reset(self) -> None:
        self.cause: UnavailableError | None = None
        """The last error of a broker, or else of a connection. A broker's error explains an outage better."""
        self._failures = 0
        self._has_renewed_token = False

    def delay_after(self, error: TidemarkError) -> float:
        """Returns the seconds until the next attempt, or raises the error if it is final."""
        self._connections.check_open()
        if isinstance(error, AuthenticationError) and not self._has_renewed_token:
            self._has_renewed_token = self._connections.security.discard_token()
            if self._has_renewed_token:
                return 0
        if not isinstance(error, UnavailableError):
            raise error
        # One broker with a bad certificate is only an outage, so every address gets its turn first.
        if not self._connections.is_verified and self._failures + 1 >= len(self._connections.addresses):
            raise_if_tls_mistake(error)
        self._has_renewed_token = False
        before = self.cause
        if before is None or isinstance(before, NetworkError) or not isinstance(error, NetworkError):
            self.cause = error
        is_news = self.cause is error and (before is None or before.name != error.name)
        if is_news or self._failures % 20 == 0:
            log.warning("%s is retrying after %s", self._subject, error)
        backoff = min(FIRST_BACKOFF_SECONDS * 2 ** min(self._failures, 10), MAX_BACKOFF_SECONDS)
        self._failures += 1
        return max(error.retry_after, random.uniform(backoff / 2, backoff))
