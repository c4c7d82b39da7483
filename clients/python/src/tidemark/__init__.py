"""The client for Tidemark. Begin with `connect`, or with `tidemark.aio.connect` for asyncio."""

from . import aio
from ._blocking import Client, Delivery, Producer, Topic, connect
from ._blocking_queue import Queue
from ._blocking_worker import Worker
from ._connect_options import ConnectOptions
from ._data import NULL, TOMBSTONE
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
from ._job_info import ChildJob, Cron, JobCounts, JobFailure, JobInfo
from ._middleware import Incoming, Middleware, Outgoing
from ._new_jobs import AddedJob, AddJobsError, Flow, NewJob
from ._options import (
    CronOptions,
    GroupOptions,
    JobOptions,
    QueueOptions,
    ReadOptions,
    RecordOptions,
    SendOptions,
    TopicOptions,
)
from ._records import Receipt, Record
from ._status import WorkerStatus
from ._transaction import Transaction

__all__ = [
    "NULL",
    "TOMBSTONE",
    "AddJobsError",
    "AddedJob",
    "AuthenticationError",
    "ChildJob",
    "Client",
    "ClosedError",
    "ConflictError",
    "ConnectOptions",
    "Cron",
    "CronOptions",
    "Delivery",
    "DeliveryError",
    "FailedRecord",
    "Flow",
    "ForkError",
    "GroupOptions",
    "Incoming",
    "InvalidRequestError",
    "Job",
    "JobCounts",
    "JobFailedError",
    "JobFailure",
    "JobInfo",
    "JobOptions",
    "JobTransaction",
    "Middleware",
    "NetworkError",
    "NewJob",
    "NotFoundError",
    "Outgoing",
    "PermissionDeniedError",
    "Postpone",
    "Producer",
    "Queue",
    "QueueOptions",
    "ReadOptions",
    "Receipt",
    "Record",
    "RecordOptions",
    "RetryAfter",
    "SendOptions",
    "TidemarkError",
    "Topic",
    "TopicOptions",
    "Transaction",
    "UnavailableError",
    "UnrecoverableError",
    "WaitTimeoutError",
    "Worker",
    "WorkerStatus",
    "aio",
    "connect",
]
