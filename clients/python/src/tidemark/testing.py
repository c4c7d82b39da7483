"""Help for tests: a real node, and made-up records and jobs with which to call a handler without a broker."""

from __future__ import annotations

import json
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Sequence
from concurrent.futures import Future
from dataclasses import dataclass, field
from datetime import datetime, timezone
from typing import Any, Literal, TypeVar

from ._data import TOMBSTONE, Deserializer, Special, bytes_or_json, deserialize, job_value, record_value
from ._errors import invalid
from ._handles import ClientHandle, QueueHandle, TopicHandle
from ._job import Job
from ._job_info import ChildJob
from ._options import Headers, milliseconds
from ._records import FixedAttempt, Record, from_headers, to_bytes, to_headers
from ._transaction import Transaction
from .v1 import queues_pb2, records_pb2

__all__ = [
    "Node",
    "Reported",
    "Written",
    "make_job",
    "make_record",
    "make_transaction",
    "reported",
    "written",
]

T = TypeVar("T")

# This program stands between the test process and the node. Its input ends when the test process does, even
# after SIGKILL. It closes its own output, so that the test process notices a node that has failed to start.
_SUPERVISOR = """
import os, subprocess, sys
node = subprocess.Popen(sys.argv[1:], stdin=subprocess.DEVNULL)
os.close(1)
sys.stdin.read(1)
node.terminate()
node.wait()
"""


class Node:
    """Runs an empty node on a free port, until `stop`, the end of a `with` block or the end of this process.

    The command is TIDEMARK_COMMAND, or else `tidemark` from the PATH. Raises RuntimeError if it fails.
    """

    def __init__(self) -> None:
        command = shlex.split(os.environ.get("TIDEMARK_COMMAND") or "tidemark")
        if shutil.which(command[0]) is None:
            raise RuntimeError(
                f"{command[0]} is not on the PATH, and a shell's alias does not count; "
                'set TIDEMARK_COMMAND, such as to "node /path/to/tidemark/packages/cli/dist/main.js"'
            )
        command += ["dev", "--port", "0", "--kafka-port", "0", "--output", "json"]
        self._supervisor = subprocess.Popen(
            [sys.executable, "-I", "-c", _SUPERVISOR, *command],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,
        )
        assert self._supervisor.stdout
        if not (greeting := self._supervisor.stdout.readline()):
            self.stop()
            raise RuntimeError(f"`{shlex.join(command)}` has ended early; its error is on stderr")
        self.address: str = json.loads(greeting)["addresses"]["CLIENT"]
        """The HOST:PORT for `connect`."""

    def redirect(self, client: ClientHandle) -> None:
        """Makes a client use this node, such as one that the application has created at import.

        Raises InvalidRequestError if the client is already connected to other brokers.
        """
        connections = client._session.connections
        if connections.addresses != [self.address]:
            if connections.is_verified and not connections.is_closed:
                raise invalid(
                    f"the client has already called {connections.addresses[0]}; redirect it earlier"
                )
            connections.addresses = [self.address]

    def stop(self) -> None:
        """Stops the node and removes its data."""
        if self._supervisor.returncode is None:
            # Closing the pipe would not be enough, because a forked child may have inherited it.
            self._supervisor.communicate(b"\n")

    def __enter__(self) -> Node:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()


def make_record(
    data: T | Special,
    *,
    topic: TopicHandle[T] | None = None,
    key: str | bytes | None = None,
    headers: Headers | None = None,
    partition: int = 0,
    offset: int = 0,
    timestamp: datetime | None = None,
    attempt: int = 1,
    is_lost: bool = False,
) -> Record[T]:
    """Returns a record for a handler. With a `topic`, its data goes through that topic's conversions."""
    message = records_pb2.ReceivedRecord(
        topic=topic.name if topic else "test",
        partition=partition,
        offset=offset,
        timestamp_ms=milliseconds(timestamp or datetime.now(timezone.utc)),
        key=to_bytes("key", key),
        value=record_value(topic._core.serializer if topic else bytes_or_json, data),
        headers=to_headers(headers),
    )
    return Record(message, _deserializer(topic, data), FixedAttempt(attempt, is_lost))


def make_job(
    data: T | None = None,
    *,
    queue: QueueHandle[T] | None = None,
    id: str = "test",
    key: str | None = None,
    name: str | None = None,
    headers: Headers | None = None,
    attempt: int = 1,
    is_last_attempt: bool = False,
    is_lost: bool = False,
    children: Sequence[ChildJob] = (),
) -> Job[T]:
    """Returns a job for a handler. With a `queue`, its data goes through that queue's conversions."""
    message = queues_pb2.DeliveredJob(
        data=job_value(queue._core.serializer if queue else bytes_or_json, data),
        id=id,
        key=key,
        name=name,
        headers=to_headers(headers),
        attempt=attempt,
        last_attempt=is_last_attempt,
    )
    return Job(message, _deserializer(queue, data), _MadeUpLink(is_lost, children))


def make_transaction() -> Transaction:
    """Returns the second argument for the handler of `transform`. It is never committed."""
    return Transaction()


def _deserializer(source: TopicHandle[Any] | QueueHandle[Any] | None, data: object) -> Deserializer:
    return source._core.deserializer if source else lambda _: None if isinstance(data, Special) else data


@dataclass(frozen=True)
class Written:
    """A record or job that a handler has added to its transaction."""

    kind: Literal["record", "job"]
    destination: str
    value: bytes | None
    key: str | None
    headers: dict[str, bytes | None]
    _deserializer: Deserializer = field(repr=False, compare=False)
    id: str | None = None

    @property
    def data(self) -> Any:
        """What a consumer of the destination would read, or TOMBSTONE."""
        return TOMBSTONE if self.value is None else deserialize(self._deserializer, self.value)


def written(source: Job[Any] | Transaction) -> list[Written]:
    """Returns what a handler has added to a transaction. For a job, the jobs come before the records."""
    if isinstance(source, Transaction):
        return [_written_record(topic.name, topic.deserializer, record) for topic, record in source._outputs]
    completion, targets = source.transaction._completion, source.transaction._targets
    jobs = [_written_job(each.queue, targets[each.queue].deserializer, each.job) for each in completion.jobs]
    return jobs + [
        _written_record(each.topic, targets[each.topic].deserializer, each) for each in completion.records
    ]


def _written_job(queue: str, deserializer: Deserializer, job: queues_pb2.NewJob) -> Written:
    return Written(
        "job", queue, job.data, job.key or None, from_headers(job.headers), deserializer, job.id or None
    )


def _written_record(
    topic: str, deserializer: Deserializer, record: records_pb2.NewRecord | queues_pb2.FollowUpRecord
) -> Written:
    key = record.key.decode(errors="replace") if isinstance(record.key, bytes) else record.key
    value = record.value if record.HasField("value") else None
    return Written("record", topic, value, key or None, from_headers(record.headers), deserializer)


@dataclass
class Reported:
    """What a handler has passed to `job.progress` and `job.log`, in order."""

    progress: list[Any] = field(default_factory=list)
    logs: list[str] = field(default_factory=list)


def reported(job: Job[Any]) -> Reported:
    if not isinstance(job._link, _MadeUpLink):
        raise invalid("the job has come from a worker; use `queue.find`, or pass the result of make_job")
    return job._link.reported


class _MadeUpLink:
    def __init__(self, is_lost: bool, children: Sequence[ChildJob]) -> None:
        self.is_lost = is_lost
        self.reported = Reported()
        self._children = children

    def report(self, report: queues_pb2.JobReport) -> None:
        self.reported.logs += report.logs
        if report.progress:
            self.reported.progress.append(json.loads(report.progress))

    def children(self, id: str) -> Future[list[ChildJob]]:
        future: Future[list[ChildJob]] = Future()
        future.set_result(list(self._children))
        return future
