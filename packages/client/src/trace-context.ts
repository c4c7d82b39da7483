// Trace context in record headers: `traceparent` and `tracestate` of W3C Trace Context in ASCII, as written
// by other Kafka clients. Brokers treat them like any other header.
import { Buffer } from 'node:buffer';
import { context, createTraceState, trace } from '@opentelemetry/api';
import type { SpanContext } from '@opentelemetry/api';
import { TRACE_PARENT, TRACE_STATE, formatTraceParent, parseTraceParent } from '@tidemark/core';
import type { RecordHeader } from '@tidemark/record';

const ascii = (value: Uint8Array): string =>
  Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('latin1');

/**
 * Adds the headers of the active span. Returns `headers` unchanged if there is no span or they already
 * contain `traceparent`.
 */
export function withTraceContext(headers: readonly RecordHeader[]): readonly RecordHeader[] {
  const active = trace.getSpanContext(context.active());
  if (active === undefined || headers.some(({ key }) => key === TRACE_PARENT)) return headers;
  const added = traceHeadersOf(active);
  return added.length === 0 ? headers : [...headers, ...added];
}

/** Returns the headers of a span, or none if its context is invalid, for example with all-zero IDs. */
export function traceHeadersOf({ traceId, spanId, traceFlags, traceState }: SpanContext): RecordHeader[] {
  const parent = formatTraceParent({ traceId, spanId, flags: traceFlags });
  if (parseTraceParent(parent) === undefined) return [];
  const headers: RecordHeader[] = [{ key: TRACE_PARENT, value: Buffer.from(parent, 'latin1') }];
  const state = traceState?.serialize() ?? '';
  if (state !== '') headers.push({ key: TRACE_STATE, value: Buffer.from(state, 'latin1') });
  return headers;
}

/** The valid `traceparent` value, or an empty string. */
export function traceParentIn(headers: readonly RecordHeader[]): string {
  for (const { key, value } of headers) {
    if (key !== TRACE_PARENT || value === null) continue;
    const text = ascii(value);
    return parseTraceParent(text) === undefined ? '' : text;
  }
  return '';
}

/** Returns the trace context in the headers, or undefined if they have no valid `traceparent`. */
export function traceContextIn(headers: readonly RecordHeader[]): SpanContext | undefined {
  const parent = parseTraceParent(traceParentIn(headers));
  if (parent === undefined) return undefined;
  const { traceId, spanId, flags } = parent;
  const state = headers.find(({ key }) => key === TRACE_STATE)?.value;
  const remote = { traceId, spanId, traceFlags: flags, isRemote: true };
  return state ? { ...remote, traceState: createTraceState(ascii(state)) } : remote;
}
