"""The application's code around each send and each call of a handler.

A middleware consists of context managers. They cannot wait for anything asynchronously, and so the same
class serves both interfaces.
"""

from __future__ import annotations

import contextlib
import contextvars
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal
from uuid import UUID

from ._errors import invalid, log

if TYPE_CHECKING:
    from ._job import Job
    from ._new_jobs import AddedJob
    from ._records import Receipt, Record


@dataclass
class Outgoing:
    """A record or job that is being sent. Only changes to `headers` have an effect."""

    kind: Literal["record", "job"]
    destination: str
    """The name of the topic or queue, with the namespace."""
    key: str | bytes | None
    data: object
    headers: dict[str, str | bytes | None]
    result: Receipt | AddedJob | None = None
    """It is set when the message is stored, except in a transaction and for the children of a flow."""


@dataclass(frozen=True)
class Incoming:
    """One call of a handler."""

    kind: Literal["record", "batch", "job"]
    source: str
    """The name of the topic or queue, with the namespace."""
    group: str | None
    items: Sequence[Record[Any]] | Sequence[Job[Any]]
    """The record or job, or the records of a batch."""


class Middleware:
    """Override either method with a `contextlib.contextmanager`, and pass an instance to `connect`."""

    def send(self, message: Outgoing) -> AbstractContextManager[object]:
        """Wraps a send or add. An exception before the `yield` refuses the message.

        The block ends when the outcome is known, and a failure arrives as an exception that cannot be
        suppressed. A producer ends the block in another thread. The transaction of a handler ends it at once,
        because it is committed after the handler.
        """
        return contextlib.nullcontext()

    def handle(self, call: Incoming) -> AbstractContextManager[object]:
        """Wraps a call of a handler, in its thread or task, like a `with` block inside the handler."""
        return contextlib.nullcontext()


def require_middleware(middleware: Sequence[Middleware]) -> tuple[Middleware, ...]:
    if isinstance(middleware, Sequence) and all(isinstance(each, Middleware) for each in middleware):
        return tuple(middleware)
    raise invalid(f"middleware is {middleware!r}; pass a list with instances of tidemark.Middleware")


class Sends:
    """The messages of one call that have entered the middleware. The end of a `with` block ends them all.

    Each message has its own context. So its variables reach neither the caller nor the next message, and any
    thread can end it.
    """

    def __init__(self, middleware: Sequence[Middleware]) -> None:
        self._middleware = middleware
        self._open: list[tuple[Outgoing, contextvars.Context, contextlib.ExitStack]] = []

    def begin(
        self, kind: Literal["record", "job"], destination: str, data: object, options: Mapping[str, Any]
    ) -> Mapping[str, Any]:
        """Returns the options with the headers that the middleware has set."""
        if not self._middleware:
            return options
        key = str(given) if isinstance(given := options.get("key"), UUID) else given
        message = Outgoing(kind, destination, key, data, dict(options.get("headers") or {}))
        context, blocks = contextvars.copy_context(), contextlib.ExitStack()
        self._open.append((message, context, blocks))
        try:
            for each in self._middleware:
                context.run(blocks.enter_context, context.run(each.send, message))
        except BaseException as error:
            _leave(*self._open.pop(), error)
            raise
        return {**options, "headers": message.headers}

    def end(self, outcomes: Sequence[Receipt | AddedJob | BaseException | None]) -> None:
        """Ends the first messages, one for each outcome."""
        ending, self._open = self._open[: len(outcomes)], self._open[len(outcomes) :]
        for entered, outcome in zip(ending, outcomes, strict=False):
            _leave(*entered, outcome)

    def adopt(self, other: Sends) -> None:
        """Takes over the messages of another call, whose outcome is not known at its end."""
        self._open += other._open
        other._open = []

    def __enter__(self) -> Sends:
        return self

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        self.end([error] * len(self._open))


def _leave(
    message: Outgoing,
    context: contextvars.Context,
    blocks: contextlib.ExitStack,
    outcome: Receipt | AddedJob | BaseException | None,
) -> None:
    try:
        if isinstance(outcome, BaseException):
            context.run(blocks.__exit__, type(outcome), outcome, outcome.__traceback__)
        else:
            message.result = outcome
            context.run(blocks.close)
    except Exception as error:
        # The caller must learn the real outcome, or it would repeat a message that is stored.
        if error is not outcome:
            log.exception("a middleware has failed after a send to %s", message.destination)
