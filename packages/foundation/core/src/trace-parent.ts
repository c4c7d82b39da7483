// Parses and formats the W3C Trace Context header `traceparent`: version, trace id, span id and flags.
// Creating spans is up to the edges.

/** Names of the gRPC metadata and record headers. `tracestate` carries vendor-specific data. */
export const TRACE_PARENT = 'traceparent';
export const TRACE_STATE = 'tracestate';

export interface TraceParent {
  /** 32 lower-case hexadecimal digits, not all 0. */
  readonly traceId: string;
  /** 16 lower-case hexadecimal digits, not all 0. */
  readonly spanId: string;
  /** Bit 0: sampled. */
  readonly flags: number;
}

const PATTERN = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;
const ONLY_ZEROS = /^0+$/;
/** No existing version of the format is longer. */
const MAX_LENGTH = 256;

/**
 * Returns undefined for invalid values, as the specification requires. Versions after 00 may have additional
 * fields.
 */
export function parseTraceParent(text: string): TraceParent | undefined {
  if (text.length > MAX_LENGTH) return undefined;
  const found = PATTERN.exec(text);
  if (found === null) return undefined;
  const [, version, traceId, spanId, flags, rest] = found;
  if (version === 'ff' || (version === '00' && rest !== undefined)) return undefined;
  if (ONLY_ZEROS.test(traceId!) || ONLY_ZEROS.test(spanId!)) return undefined;
  return { traceId: traceId!, spanId: spanId!, flags: Number.parseInt(flags!, 16) };
}

export function formatTraceParent({ traceId, spanId, flags }: TraceParent): string {
  return `00-${traceId}-${spanId}-${(flags & 0xff).toString(16).padStart(2, '0')}`;
}
