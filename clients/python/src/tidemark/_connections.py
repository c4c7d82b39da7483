"""The connections of a client, which uses one address until it fails and then moves to the next one.

They use gRPC's blocking API. `grpc.aio` can replace the status of a busy stream with INTERNAL, and shares
its poller with the event loop of an application that uses it too.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import os
import random
import time
from collections.abc import Iterator, Sequence

import grpc
from google.protobuf.message import Message

from ._connection import DEAD_AFTER_CHECKS, Connection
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
# A dead host is skipped for this long. It may be back, and better than a broker that only returns errors.
AVOID_SECONDS = 10.0
# A broker allows 1,000 calls on a connection, and gRPC would hold back further ones without notice.
MAX_CALLS_PER_CONNECTION = 900

_PATHS = {
    method.input_type.full_name: f"/{service.full_name}/{method.name}"
    for module in (admin_pb2, queues_pb2, records_pb2)
    for service in module.DESCRIPTOR.services_by_name.values()
    for method in service.methods
}


def path_of(request: Message) -> str:
    """Returns the gRPC method that takes this type of request."""
    return _PATHS[request.DESCRIPTOR.full_name]


def _parse_addresses(brokers: str | Sequence[str] | None) -> list[str]:
    if brokers is None:
        brokers = os.environ.get("TIDEMARK_BROKERS") or "localhost:9290"
    addresses = [address.strip() for address in (brokers.split(",") if isinstance(brokers, str) else brokers)]
    for address in addresses or [""]:
        host, _, port = address.rpartition(":")
        if not host or "/" in host or not port.isdigit():
            raise invalid(f"the address {address!r} is invalid; use HOST:PORT, such as localhost:9290")
    return addresses


class Connections:
    """Hands out connections to the current address. One that was replaced closes after its last call."""

    def __init__(self, brokers: str | Sequence[str] | None, security: Security) -> None:
        self.addresses = _parse_addresses(brokers)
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
        self.is_closed = False
        self.is_verified = False
        """A broker has answered, so the client's TLS options are right."""
        self._dead_since: dict[str, float] = {}
        self.begin()

    def begin(self) -> None:
        """Sets the state that belongs to one process."""
        # Forked siblings can share the state of `random`, and would then all choose the same broker.
        self._index = random.SystemRandom().randrange(len(self.addresses))
        self._current: list[Connection] = []
        self._open: set[Connection] = set()
        self.security.begin()

    def open_channel(self, address: str, credentials: grpc.ChannelCredentials | None) -> grpc.Channel:
        if credentials is None:
            return grpc.insecure_channel(address, self.options)
        return grpc.secure_channel(address, credentials, self.options)

    def current(self) -> Connection:
        """Returns a connection with room for one more call."""
        self.check_open()
        for connection in self._current:
            if connection.users < MAX_CALLS_PER_CONNECTION:
                return connection
        address = self._current[0].address if self._current else self._next_address()
        channel = self.open_channel(address, self.security.channel_credentials())
        self._current.append(connection := Connection(address, channel, self._on_silence))
        self._open.add(connection)
        return connection

    def _next_address(self) -> str:
        """Returns the next address that is not known to be dead, or else simply the next one."""
        count = len(self.addresses)
        in_turn = [(self._index + step) % count for step in range(1, count + 1)]
        self._index = next((at for at in in_turn if not self._is_dead(self.addresses[at])), in_turn[0])
        return self.addresses[self._index]

    def _is_dead(self, address: str) -> bool:
        return address in self._dead_since and time.monotonic() - self._dead_since[address] < AVOID_SECONDS

    def _on_silence(self, connection: Connection, checks: int) -> None:
        self._dead_since[connection.address] = time.monotonic()
        # Without a better address, a new connection would only repeat a handshake that may be slow.
        if checks >= DEAD_AFTER_CHECKS or not all(map(self._is_dead, self.addresses)):
            self.replace(connection)

    @contextlib.contextmanager
    def use(self) -> Iterator[Connection]:
        """Lends a connection to one call, and remembers what the call has shown about its host."""
        connection, process, began = self.current(), runtime.process, time.monotonic()
        connection.users += 1
        process.calls += 1
        try:
            yield connection
            self.is_verified = True
        except UnavailableError as error:
            if isinstance(error, NetworkError):
                self._on_silence(connection, DEAD_AFTER_CHECKS)
            elif not error.was_refused:  # New connections would add to an overload, and evade a quota.
                self.replace(connection)
            raise
        except asyncio.CancelledError:
            if connection.answered_at < began and connection in self._current:
                connection.doubt()
            raise
        finally:
            connection.users -= 1
            process.calls -= 1
            if connection.answered_at > self._dead_since.get(connection.address, math.inf):
                del self._dead_since[connection.address]
            self._close_if_unused(connection)

    def replace(self, connection: Connection) -> None:
        """Makes later calls go to the next address."""
        if connection in self._current:
            replaced, self._current = self._current, []
            for each in replaced:
                self._close_if_unused(each)

    def _close_if_unused(self, connection: Connection) -> None:
        """Only the first current connection stays open without calls."""
        if connection.users == 0 and connection in self._open and connection not in self._current[:1]:
            self._open.remove(connection)
            self._current = [each for each in self._current if each is not connection]
            runtime.submit(connection.close())

    async def close(self) -> None:
        closing, self._open, self._current, self.is_closed = self._open, set(), [], True
        await asyncio.gather(*(connection.close() for connection in closing))

    def abandon(self) -> None:
        """Closes the connections of a client that was dropped. The garbage collector calls this anywhere."""
        if self._open:
            runtime.submit(self.close())

    def check_open(self) -> None:
        if self.is_closed:
            raise closed("client")


class Retries:
    """Decides whether and when a call or stream is tried again."""

    def __init__(self, connections: Connections, subject: str, *, is_endless: bool = False) -> None:
        """An endless subject also waits out a token function that returns expired tokens for a while."""
        self._connections = connections
        self._is_endless = is_endless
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
        if isinstance(error, AuthenticationError) and self._connections.security.discard_token():
            if not self._has_renewed_token:
                self._has_renewed_token = True
                return 0
            if self._is_endless and self._connections.is_verified:
                error = UnavailableError(error.name, error.message)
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
