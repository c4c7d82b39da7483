"""Tracing with OpenTelemetry. It needs the extra `otel`: pip install 'tidemark-client[otel]'."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Mapping

from opentelemetry import trace
from opentelemetry.context import Context
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from ._job import Job
from ._middleware import Incoming, Middleware, Outgoing
from ._new_jobs import AddedJob

__all__ = ["Tracing"]

# The format is fixed and not the application's propagator, so that all libraries understand each other.
_W3C = TraceContextTextMapPropagator()


class Tracing(Middleware):
    """Makes a span for each send, and a child of it for each call of a handler, in any process and language.

    The span of a batch has links to its records' spans instead of a parent. Without a `tracer_provider`, the
    global one is used.
    """

    def __init__(self, tracer_provider: trace.TracerProvider | None = None) -> None:
        self._tracer = trace.get_tracer("tidemark", tracer_provider=tracer_provider)

    @contextlib.contextmanager
    def send(self, message: Outgoing) -> Iterator[None]:
        name, attributes = f"send {message.destination}", _attributes("send", message.destination)
        with self._tracer.start_as_current_span(
            name, kind=trace.SpanKind.PRODUCER, attributes=attributes
        ) as span:
            if span.get_span_context().is_valid:
                # A forwarded message may still have the state of another trace.
                message.headers.pop("tracestate", None)
                _W3C.inject(message.headers)
            yield
            if isinstance(message.result, AddedJob):
                span.set_attribute("messaging.message.id", message.result.id)
            elif message.result:
                span.set_attribute("messaging.destination.partition.id", str(message.result.partition))

    @contextlib.contextmanager
    def handle(self, call: Incoming) -> Iterator[None]:
        attributes, first = _attributes("process", call.source), call.items[0]
        if isinstance(first, Job):
            attributes["messaging.message.id"] = first.id
        else:
            attributes["messaging.consumer.group.name"] = call.group or ""
            attributes["messaging.destination.partition.id"] = str(first.partition)
        senders = [_context_of(item.headers) for item in call.items]
        parent, links = senders[0], []
        if len(senders) > 1:
            attributes["messaging.batch.message_count"] = len(senders)
            spans = [trace.get_current_span(sender).get_span_context() for sender in senders]
            parent, links = Context(), [trace.Link(span) for span in spans if span.is_valid]
        with self._tracer.start_as_current_span(
            f"process {call.source}", parent, trace.SpanKind.CONSUMER, attributes, links
        ):
            yield


def _attributes(operation: str, destination: str) -> dict[str, str | int]:
    """The names are those of OpenTelemetry's semantic conventions for messaging."""
    return {
        "messaging.system": "tidemark",
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": destination,
    }


def _context_of(headers: Mapping[str, bytes | None]) -> Context:
    texts = {name: value.decode(errors="replace") for name in _W3C.fields if (value := headers.get(name))}
    return _W3C.extract(texts, Context())
