"""The errors that the library raises, those that handlers raise, and the translation of gRPC statuses."""

from __future__ import annotations

import contextlib
import logging
import re
from collections.abc import Sequence
from dataclasses import dataclass

import grpc

from .v1.types_pb2 import ItemError

log = logging.getLogger("tidemark")


class TidemarkError(Exception):
    """A failed call. `name` is the broker's name for the error, and `message` has the cause and advice."""

    def __init__(self, name: str, message: str) -> None:
        super().__init__(name, message)
        self.name = name
        self.message = message

    def __str__(self) -> str:
        return f"{self.name}: {self.message}"


class UnavailableError(TidemarkError):
    """A temporary failure has outlasted the retries. A write may or may not be stored."""

    retry_after = 0.0
    """The seconds for which the broker has asked the client to wait."""
    was_refused = False
    """The last attempt is known to have had no effect."""


class NetworkError(UnavailableError):
    """No broker has answered on a connection."""


class AuthenticationError(TidemarkError):
    """A password, token or certificate is missing, wrong or expired."""


class PermissionDeniedError(TidemarkError):
    """An ACL is missing."""


class InvalidRequestError(TidemarkError):
    """An option, record or job is invalid or too large."""


class NotFoundError(TidemarkError):
    """A topic, partition, queue or job does not exist."""


class ConflictError(TidemarkError):
    """The request does not fit the state of the cluster, or another worker has taken over."""


class AbortedError(ConflictError):
    """Another stream or member has taken over."""


class ClosedError(TidemarkError):
    """The client, producer or transaction has ended."""


class ForkError(TidemarkError):
    """A producer, reader or worker belongs to the parent of this process, or the fork has broken gRPC."""


class JobFailedError(TidemarkError):
    """An awaited job is dead (JOB_DEAD) or was cancelled (JOB_CANCELLED)."""


class WaitTimeoutError(TidemarkError):
    """An awaited job has not ended in time, and may still run."""


@dataclass(frozen=True)
class FailedRecord:
    """A record that a producer has given up on."""

    key: bytes | None
    value: bytes | None
    error: TidemarkError


class DeliveryError(TidemarkError):
    """`count` records of a producer have failed. `failures` has the first of them, up to `buffer_bytes`."""

    count = 0
    failures: Sequence[FailedRecord] = ()


class UnrecoverableError(Exception):
    """A handler raises this if another attempt cannot help. The job or record is dead at once."""


class RetryAfter(Exception):
    """A handler raises this to fail the attempt and choose the seconds until the next one, up to 7 days."""

    def __init__(self, delay: float) -> None:
        super().__init__(delay)
        self.delay = require_range("delay", delay, 0, 7 * 86_400)


class Postpone(Exception):
    """A handler raises this to repeat its job or record after up to 7 days, without using an attempt."""

    def __init__(self, delay: float) -> None:
        super().__init__(delay)
        self.delay = require_range("delay", delay, 0, 7 * 86_400)


def invalid(message: str) -> InvalidRequestError:
    return InvalidRequestError("INVALID_REQUEST", message)


def closed(subject: str) -> ClosedError:
    return ClosedError("INVALID_REQUEST", f"the {subject} is closed")


def network_error(message: str) -> NetworkError:
    return NetworkError("NETWORK_EXCEPTION", message)


def timed_out(message: str) -> UnavailableError:
    return UnavailableError("REQUEST_TIMED_OUT", message)


def require_range(option: str, value: float, low: float, high: float) -> float:
    # A value from the environment is often still a str, which cannot be compared with a number.
    with contextlib.suppress(TypeError):
        if low <= value <= high:
            return value
    raise invalid(f"{option} is {value!r}; use a number from {low} to {high}")


# All other statuses are temporary, because proxies also report outages as INTERNAL, UNKNOWN and the like.
_FINAL_STATUSES: dict[str, type[TidemarkError]] = {
    "ABORTED": AbortedError,
    "ALREADY_EXISTS": ConflictError,
    "DATA_LOSS": TidemarkError,
    "FAILED_PRECONDITION": ConflictError,
    "INVALID_ARGUMENT": InvalidRequestError,
    "NOT_FOUND": NotFoundError,
    "OUT_OF_RANGE": ConflictError,
    "PERMISSION_DENIED": PermissionDeniedError,
    "UNAUTHENTICATED": AuthenticationError,
}


def from_status(failure: grpc.RpcError) -> TidemarkError:
    """Translates a status. A broker's message begins with the error's name, unlike those of gRPC."""
    status, text = failure.code().name, failure.details() or ""
    named = re.fullmatch(r"([A-Z][A-Z_]+): (.*)", text, re.DOTALL)
    name, message = named.groups() if named else (status, text)
    if status in _FINAL_STATUSES:
        return _FINAL_STATUSES[status](name, message)
    # A proxy without a broker responds with the same status, but with another text.
    if status == "UNIMPLEMENTED" and text.startswith("The server does not implement the method"):
        return ConflictError("UNSUPPORTED_VERSION", f"{text}; upgrade the broker")
    if name == "MESSAGE_TOO_LARGE" or "larger than max" in text:
        return InvalidRequestError("MESSAGE_TOO_LARGE", message)
    if re.search("last error: .*(Socket closed|Connection reset)", text):
        text += "; if this lasts, check whether the listener needs TLS or a client certificate"
    error = UnavailableError(name, message) if named else network_error(f"{text} ({status})")
    error.was_refused = status == "RESOURCE_EXHAUSTED" or text.startswith("failed to connect")
    for trailer in failure.trailing_metadata() or ():
        if trailer.key == "grpc-retry-pushback-ms" and trailer.value.isdigit():
            error.retry_after = int(trailer.value) / 1000
    return error


# gRPC reports a failed handshake like any outage. Only the text identifies it, and differs between versions.
_TLS_ADVICE = {
    "CERTIFICATE_VERIFY_FAILED": "set ca_file to the authority that has signed the brokers' certificates",
    "not in peer certificate|Hostname Verification": "check the address, or set server_name",
    "WRONG_VERSION_NUMBER": "use a listener with TLS",
}


def raise_if_tls_mistake(error: TidemarkError) -> None:
    for pattern, advice in _TLS_ADVICE.items():
        if isinstance(error, NetworkError) and re.search(pattern, error.message):
            raise AuthenticationError(error.name, f"{error.message}; {advice}")


def from_item(error: ItemError) -> TidemarkError:
    """Translates the error of a single record."""
    if error.name.endswith("AUTHORIZATION_FAILED"):
        return PermissionDeniedError(error.name, error.message)
    if error.name.startswith("UNKNOWN_TOPIC"):
        return NotFoundError(error.name, error.message)
    return (UnavailableError if error.retriable else InvalidRequestError)(error.name, error.message)
