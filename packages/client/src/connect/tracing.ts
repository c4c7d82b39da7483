// The middleware for OpenTelemetry. Span names and attributes follow its semantic conventions for messaging.
import { context, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import type { Attributes, Context, Span, TracerProvider } from '@opentelemetry/api';
import { TRACE_PARENT, TRACE_STATE } from '@tidemark/core';
import { errorMessageOf } from '../handler-outcome.ts';
import { Postpone } from '../jobs/retries.ts';
import { recordHeaders } from '../producer/producer-record.ts';
import { traceContextIn, traceHeadersOf } from '../trace-context.ts';
import type { Incoming, Middleware } from './middleware.ts';

export interface TracingOptions {
  /** Creates the spans. Default: the provider that the application has registered with OpenTelemetry. */
  readonly tracerProvider?: TracerProvider | undefined;
}

/**
 * Returns a middleware that creates a producer span for each job or record, and stores its context in the W3C
 * headers `traceparent` and `tracestate`. Each handler runs in a consumer span that is a child of it, also if
 * another library or language has sent the job or record.
 *
 * @example
 * const tidemark = connect('localhost:9290', { middleware: [tracing()] });
 */
export function tracing({ tracerProvider = trace.getTracerProvider() }: TracingOptions = {}): Middleware {
  const tracer = tracerProvider.getTracer('@tidemark/client');
  return {
    send({ topic, headers }, next) {
      // A forwarded header continues its trace, unless the caller has a span of its own.
      const active = context.active();
      const parent = trace.getSpan(active) ? active : withRemoteParent(active, recordHeaders(headers));
      const attributes = operationAttributes('send', topic);
      const span = tracer.startSpan(`send ${topic}`, { kind: SpanKind.PRODUCER, attributes }, parent);
      const added = traceHeadersOf(span.spanContext());
      for (const key of added.length > 0 ? [TRACE_PARENT, TRACE_STATE] : [])
        Reflect.deleteProperty(headers, key);
      for (const { key, value } of added) headers[key] = value;
      return runInSpan(parent, span, next);
    },
    handle(incoming, next) {
      const parent = withRemoteParent(context.active(), incoming.record.headers);
      const options = { kind: SpanKind.CONSUMER, attributes: handlerAttributes(incoming) };
      return runInSpan(parent, tracer.startSpan(`process ${incoming.topic}`, options, parent), next);
    },
  };
}

function withRemoteParent(base: Context, headers: Incoming['record']['headers']): Context {
  const remote = traceContextIn(headers);
  return remote === undefined ? base : trace.setSpanContext(base, remote);
}

const operationAttributes = (operation: 'process' | 'send', topic: string): Attributes => ({
  'messaging.system': 'tidemark',
  'messaging.operation.name': operation,
  'messaging.operation.type': operation,
  'messaging.destination.name': topic,
});

const handlerAttributes = (incoming: Incoming): Attributes => ({
  ...operationAttributes('process', incoming.topic),
  'messaging.consumer.group.name': incoming.group,
  'messaging.destination.partition.id': `${incoming.record.partition}`,
  ...(incoming.kind === 'job' && { 'messaging.message.id': incoming.id }),
});

async function runInSpan(parent: Context, span: Span, next: () => Promise<unknown>): Promise<void> {
  try {
    await context.with(trace.setSpan(parent, span), next);
  } catch (error) {
    if (!(error instanceof Postpone)) {
      const message = errorMessageOf(error);
      span.recordException(error instanceof Error ? error : message);
      span.setAttribute('error.type', error instanceof Error ? error.name : '_OTHER');
      span.setStatus({ code: SpanStatusCode.ERROR, message });
    }
    throw error;
  } finally {
    span.end();
  }
}
