// Creates spans for this broker's requests through the OpenTelemetry API. The process must register a tracer
// (docs/operations/monitoring.md, Traces). Without one, the cost is tens of nanoseconds per request. There is
// no cost per record.
//
// Tracing never reads records. The parent span comes from the `traceparent` gRPC metadata, or from the
// message on long-lived streams. Malformed values are ignored.

import {
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
  type Attributes,
  type Context,
  type Span,
  type Tracer,
  type TracerProvider,
} from '@opentelemetry/api';
import {
  parseTraceParent,
  TRACE_PARENT,
  VERSION,
  partitionName,
  type BrokerId,
  type Clock,
} from '@tidemark/core';
import type { CallMetadata } from '@tidemark/grpc';
import type { PartitionAddress, ProduceStage, ProduceTrace, ReplicaObserver } from '@tidemark/replica';

/** Maximum number of partitions with their own spans in one request, to keep traces readable. */
const MAX_TRACED_PARTITIONS = 16;

/**
 * The provider that the OpenTelemetry API returns before a tracer is registered. In API versions without this
 * method, the returned tracer is a no-op.
 */
interface MaybeUnregistered {
  getDelegateTracer?(name: string, version: string): Tracer | undefined;
}

/**
 * Returns the tracer registered in this process, or undefined. It can be registered after the broker has
 * started.
 */
export function registeredTracer(): Tracer | undefined {
  const provider = trace.getTracerProvider() as TracerProvider & MaybeUnregistered;
  if (provider.getDelegateTracer !== undefined) return provider.getDelegateTracer('tidemark', VERSION);
  return provider.getTracer('tidemark', VERSION);
}

export function traceParentOf(metadata: CallMetadata): string | undefined {
  const [sent] = metadata.get(TRACE_PARENT);
  return typeof sent === 'string' ? sent : undefined;
}

function contextOf(traceParent: string | undefined): Context {
  const found = traceParent === undefined ? undefined : parseTraceParent(traceParent);
  if (found === undefined) return ROOT_CONTEXT;
  const { traceId, spanId, flags } = found;
  return trace.setSpanContext(ROOT_CONTEXT, { traceId, spanId, traceFlags: flags, isRemote: true });
}

/**
 * Converts times on the monotonic clock to wall-clock times, with an offset that is determined once per span.
 */
class SpanTime {
  readonly #clock: Clock;
  readonly #offsetMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offsetMs = clock.wallMs() - clock.monotonicMs();
  }

  /** Returns the wall-clock time in ms for a time on the monotonic clock. Default: now. */
  at(monotonicMs = this.#clock.monotonicMs()): number {
    return this.#offsetMs + monotonicMs;
  }
}

/** A span for one request. Must be ended exactly once. */
export class RequestSpan {
  readonly #span: Span;
  readonly #time: SpanTime;

  constructor(span: Span, time: SpanTime) {
    this.#span = span;
    this.#time = time;
  }

  protected get span(): Span {
    return this.#span;
  }

  protected get time(): SpanTime {
    return this.#time;
  }

  /** `failure` is the first error in the response, or the thrown error. */
  end(attributes: Attributes, failure?: string): void {
    this.#span.setAttributes(attributes);
    if (failure !== undefined) this.#span.setStatus({ code: SpanStatusCode.ERROR, message: failure });
    this.#span.end(this.#time.at());
  }
}

/** The span of a produce request, with child spans for the stages of each partition. */
export class ProduceSpan extends RequestSpan implements ProduceTrace {
  readonly #tracer: Tracer;
  readonly #context: Context;
  readonly #partitions = new Set<string>();

  constructor(span: Span, time: SpanTime, tracer: Tracer) {
    super(span, time);
    this.#tracer = tracer;
    this.#context = trace.setSpan(ROOT_CONTEXT, span);
  }

  staged(stage: ProduceStage, { topic, partition }: PartitionAddress, durationMs: number): void {
    const name = partitionName(topic ?? '', partition);
    if (!this.#partitions.has(name)) {
      if (this.#partitions.size >= MAX_TRACED_PARTITIONS) return;
      this.#partitions.add(name);
    }
    const attributes = partitionAttributes(topic, partition);
    const now = this.time.at();
    // The high watermark stage is the sum of append and replicate. It is therefore an event of the request's
    // span instead of a span.
    if (stage === 'high_watermark') this.span.addEvent('high watermark', attributes, now);
    else {
      const startTime = now - durationMs;
      this.#tracer.startSpan(stage, { startTime, attributes }, this.#context).end(now);
    }
  }
}

const partitionAttributes = (topic: string | undefined, partition: number): Attributes => ({
  'messaging.destination.name': topic ?? '',
  'messaging.destination.partition.id': String(partition),
});

export class Tracing {
  readonly #find: () => Tracer | undefined;
  readonly #clock: Clock;
  #found: Tracer | undefined;

  /** `find` is called until it returns a tracer. */
  constructor(find: () => Tracer | undefined, clock: Clock) {
    this.#find = find;
    this.#clock = clock;
  }

  /**
   * `receivedMs` is on the monotonic clock, so that the span includes the time the request waited for memory.
   * Returns undefined if the request is not traced.
   */
  produce(traceParent: string | undefined, receivedMs: number): ProduceSpan | undefined {
    const tracer = this.#tracer;
    if (tracer === undefined) return undefined;
    const time = new SpanTime(this.#clock);
    const options = { kind: SpanKind.SERVER, startTime: time.at(receivedMs) };
    const span = tracer.startSpan('produce', options, contextOf(traceParent));
    return span.isRecording() ? new ProduceSpan(span, time, tracer) : undefined;
  }

  /** Starts a span for a long poll (`fetch`) or for one push on a stream (`push`). */
  fetch(name: 'fetch' | 'push', traceParent: string | undefined): RequestSpan | undefined {
    const tracer = this.#tracer;
    if (tracer === undefined) return undefined;
    const time = new SpanTime(this.#clock);
    const options = { kind: SpanKind.SERVER, startTime: time.at() };
    const span = tracer.startSpan(name, options, contextOf(traceParent));
    return span.isRecording() ? new RequestSpan(span, time) : undefined;
  }

  /**
   * Wraps a replica observer and adds a span for every response from a leader that this broker appends as a
   * follower.
   */
  beside(metrics: ReplicaObserver): ReplicaObserver {
    return {
      staged: (stage, durationMs) => metrics.staged(stage, durationMs),
      isrChanged: (change) => metrics.isrChanged(change),
      damageFound: () => metrics.damageFound(),
      redirected: (to) => metrics.redirected(to),
      fetchedWithRack: (rack, bytes) => metrics.fetchedWithRack(rack, bytes),
      followed: (partition, leader, bytes, durationMs) => {
        metrics.followed(partition, leader, bytes, durationMs);
        this.#followed(partition, leader, bytes, durationMs);
      },
    };
  }

  get #tracer(): Tracer | undefined {
    return (this.#found ??= this.#find());
  }

  #followed(partition: string, leader: BrokerId, bytes: number, durationMs: number): void {
    const tracer = this.#tracer;
    if (tracer === undefined) return;
    const now = this.#clock.wallMs();
    const options = { kind: SpanKind.CONSUMER, startTime: now - durationMs };
    const span = tracer.startSpan('follow', options, ROOT_CONTEXT);
    if (!span.isRecording()) return;
    const attributes = {
      'tidemark.partition': partition,
      'tidemark.leader_id': leader,
      'tidemark.bytes': bytes,
    };
    span.setAttributes(attributes);
    span.end(now);
  }
}
