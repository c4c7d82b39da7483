"""The client, with the login, middleware and tracing that the settings ask for."""

import contextlib
import functools
import itertools
import json

import tidemark
from wire import IS_BLOCKING, emit, settings


def noting(name):
    @contextlib.contextmanager
    def noted(action, target):
        emit(note=f"{name}: {action} {target}")
        try:
            yield
        except Exception:
            emit(note=f"{name}: {action} failed")
            raise
        emit(note=f"{name}: {action} succeeded")

    class Noting(tidemark.Middleware):
        def send(self, message):
            message.headers["trail"] = message.headers.get("trail", b"") + name.encode()
            return noted("send", message.destination)

        def handle(self, call):
            return noted("handle", call.source)

    return Noting()


def tracing():
    from opentelemetry.sdk.trace import SpanProcessor, TracerProvider
    from tidemark.otel import Tracing

    class Reporter(SpanProcessor):
        def on_end(self, span):
            emit(
                span={
                    "kind": span.kind.name.lower(),
                    "traceId": f"{span.context.trace_id:032x}",
                    "spanId": f"{span.context.span_id:016x}",
                    "parentId": f"{span.parent.span_id:016x}" if span.parent else "",
                }
            )

    provider = TracerProvider()
    provider.add_span_processor(Reporter())
    return Tracing(tracer_provider=provider)


def active_span_id():
    if not settings.get("traces"):
        return None
    from opentelemetry.trace import get_current_span

    return f"{get_current_span().get_span_context().span_id:016x}"


token_calls = itertools.count()


def provide_token():
    if next(token_calls) < settings["tokenFailures"]:
        raise ConnectionError("the identity provider is down")
    return settings["token"]


def later_deserializer(times):
    calls = itertools.count()

    def deserialize(value):
        if (call := next(calls)) < times:
            raise (tidemark.Postpone if call % 2 else tidemark.RetryAfter)(0.1)
        return json.loads(value)

    return deserialize


def data_format(command):
    """Returns the options of the command's topic or queue."""
    if "laterTimes" in command:
        return {"deserializer": later_deserializer(command["laterTimes"])}
    return {"deserializer": bytes} if command.get("raw") else {}


middleware = [noting(name) for name in settings.get("middleware", [])] + (
    [tracing()] if settings.get("traces") else []
)
client = (tidemark if IS_BLOCKING else tidemark.aio).connect(
    settings["brokers"],
    ca_file=settings.get("caFile"),
    user=settings.get("user"),
    password=settings.get("password"),
    token=provide_token if "tokenFailures" in settings else settings.get("token"),
    send_timeout=settings["sendTimeoutMs"] / 1000,
    middleware=middleware,
)
topic, queue = functools.cache(client.topic), functools.cache(client.queue)
