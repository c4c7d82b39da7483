"""The client for Tidemark. Begin with `connect`, or with `tidemark.aio.connect` for asyncio."""

from . import aio
from ._blocking import Client, Delivery, Producer, Queue, Topic, Worker, connect
from ._errors import (
    AuthenticationError,
    ClosedError,
    ConflictError,
    DeliveryError,
    FailedRecord,
    ForkError,
    InvalidRequestError,
    JobFailedError,
    NetworkError,
    NotFoundError,
    PermissionDeniedError,
    Postpone,
    RetryAfter,
    TidemarkError,
    UnavailableError,
    UnrecoverableError,
    WaitTimeoutError,
)
from ._job import Job, JobTransaction
from ._queue import AddedJob
from ._records import Receipt, Record
from ._transaction import Transaction

__all__ = [
    "AddedJob",
    "AuthenticationError",
    "Client",
    "ClosedError",
    "ConflictError",
    "Delivery",
    "DeliveryError",
    "FailedRecord",
    "ForkError",
    "InvalidRequestError",
    "Job",
    "JobFailedError",
    "JobTransaction",
    "NetworkError",
    "NotFoundError",
    "PermissionDeniedError",
    "Postpone",
    "Producer",
    "Queue",
    "Receipt",
    "Record",
    "RetryAfter",
    "TidemarkError",
    "Topic",
    "Transaction",
    "UnavailableError",
    "UnrecoverableError",
    "WaitTimeoutError",
    "Worker",
    "aio",
    "connect",
]
