// Wraps every request decoder. A small message can decode to a large object (an empty repeated message takes
// 2 bytes on the wire and 200 in memory), so requests without record data have a lower limit than
// `socket.request.max.bytes`, and their entries are counted first. If decoding fails, the handler receives an
// UndecodableRequest and returns the reason, while grpc-js alone would return INTERNAL.

import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import { TidemarkError } from '@tidemark/core';
import { entryLimits, type EntryLimits } from '@tidemark/net';
import { requestShape } from '../definitions.ts';
import type { MessageShape } from '../service-codecs.ts';
import { requestSizer, type RequestSize } from './request-size.ts';
import { decodeInSlices, SLICE_FIELDS, type DecodingSteps } from './sliced-request.ts';

/** Maximum size of a request other than a produce request, in bytes. Enough for about 10,000 partitions. */
export const MAX_CONTROL_REQUEST_BYTES = 1024 * 1024;
/** The usual maximum size of a request that carries the results, data or IDs of jobs. */
export const MAX_CONTENT_REQUEST_BYTES = 4 * 1024 * 1024;
const SMALLEST_LIMITS = entryLimits(0, 0);
/** An entry takes at least two bytes, so a request up to this size is within all limits. */
const UNCHECKED_BYTES = 2 * SMALLEST_LIMITS.answered;

/** Replaces a request that could not be decoded. */
export class UndecodableRequest {
  readonly reason: string;
  /** The error for the client. */
  readonly error: TidemarkError;

  constructor(cause: unknown) {
    this.reason = cause instanceof Error ? cause.message : String(cause);
    this.error = cause instanceof TidemarkError ? cause : new TidemarkError('INVALID_REQUEST', this.reason);
  }
}

type AnyMethod = MethodDefinition<unknown, unknown>;

/** A method that can tell the heap of a request before it is decoded. */
export interface PricedMethod extends AnyMethod {
  /** May stop counting above `maxBytes`. Throws INVALID_REQUEST if the request is malformed. */
  readonly requestHeapBytes?: (request: Buffer, maxBytes: number) => number;
  /**
   * Returns a replacement for `requestDeserialize` if `requestHeapBytes` has found long lists in a request.
   */
  readonly requestSteps?: (request: Buffer) => DecodingSteps | undefined;
}

/** The request of one of the `recordMethods` is decoded in slices only if it has this check. */
export interface RecordMethod extends AnyMethod {
  /** Applies the limits of the method's decoder to a whole request, and throws like the decoder. */
  readonly checkRequest?: (request: Buffer, size: RequestSize) => void;
}

export interface DecodeLimits {
  /** The current limits for entries. The default is those of the smallest node. */
  readonly entries?: (() => EntryLimits) | undefined;
  /** Methods with record data. The listener limits their size, and their own decoders count their entries. */
  readonly recordMethods?: readonly string[];
  /**
   * Methods with parts of jobs, and their maximum sizes in bytes. Their entries are cheap to answer. Without
   * its string and bytes fields, a request must still fit into `MAX_CONTROL_REQUEST_BYTES`.
   */
  readonly contentMethods?: Readonly<Record<string, number>>;
}

function checkEntryCount(count: number, maxCount: number): void {
  if (count > maxCount)
    throw new Error(`the request has ${count} entries, above this node's limit of ${maxCount}; divide it`);
}

function checkStructure(
  request: Buffer,
  totals: RequestSize,
  limits: EntryLimits,
  hasContent: boolean,
): void {
  const bytes = request.length - totals.contentBytes;
  if (bytes > MAX_CONTROL_REQUEST_BYTES)
    throw new Error(
      `the request has ${bytes} bytes besides its strings and bytes, above the limit of ${MAX_CONTROL_REQUEST_BYTES}`,
    );
  // Responses have their results for the lists at the top level of a request.
  if (!hasContent) checkEntryCount(totals.topEntryCount, limits.answered);
  checkEntryCount(totals.entryCount, limits.total);
}

function guarded(method: AnyMethod, check: (request: Buffer) => void): AnyMethod {
  return {
    ...method,
    requestDeserialize: (bytes: Buffer): unknown => {
      try {
        check(bytes);
        return method.requestDeserialize(bytes);
      } catch (thrown) {
        return new UndecodableRequest(thrown);
      }
    },
  };
}

/** Wraps the decoders of a service. */
export function withDecodeLimits(
  service: object,
  { entries = () => SMALLEST_LIMITS, recordMethods = [], contentMethods = {} }: DecodeLimits = {},
): ServiceDefinition {
  const limited = (name: string, method: RecordMethod): PricedMethod => {
    let shape: MessageShape | undefined;
    const shapeOf = (): MessageShape => (shape ??= requestShape(method.path.replace('.v1alpha.', '.v1.')));
    let sizer: ReturnType<typeof requestSizer> | undefined;
    const measure = (request: Buffer, maxBytes: number): RequestSize =>
      (sizer ??= requestSizer(shapeOf()))(request, maxBytes);
    const hasRecords = recordMethods.includes(name);
    const hasContent = name in contentMethods;
    const maxBytes = hasRecords ? Infinity : (contentMethods[name] ?? MAX_CONTROL_REQUEST_BYTES);
    const hasCheckedStructure = (request: Buffer): boolean => !hasRecords && request.length > UNCHECKED_BYTES;
    const isDivisible = !hasRecords || method.checkRequest !== undefined;
    const isLong = ({ entryCount }: RequestSize): boolean => isDivisible && entryCount > 4 * SLICE_FIELDS;
    /** A large request is priced before it is decoded, and its check reuses that measurement. */
    const measured = new WeakMap<Buffer, RequestSize>();
    const check = (request: Buffer): void => {
      if (request.length > maxBytes)
        throw new Error(`the request has ${request.length} bytes, above the limit of ${maxBytes}`);
      if (!hasCheckedStructure(request)) return;
      const size = measured.get(request) ?? measure(request, Infinity);
      measured.delete(request);
      checkStructure(request, size, entries(), hasContent);
    };
    function* steps(request: Buffer, size: RequestSize): DecodingSteps {
      try {
        check(request);
        measured.delete(request);
        method.checkRequest?.(request, size);
        return yield* decodeInSlices(request, shapeOf(), method.requestDeserialize);
      } catch (thrown) {
        return new UndecodableRequest(thrown);
      }
    }
    return {
      ...guarded(method, check),
      requestSteps(request) {
        const size = measured.get(request);
        return size !== undefined && isLong(size) ? steps(request, size) : undefined;
      },
      requestHeapBytes(request, maxHeapBytes) {
        if (request.length > maxBytes) return 0;
        const size = measure(request, maxHeapBytes);
        // A measurement that has stopped at the limit lacks entries.
        if ((hasCheckedStructure(request) || isLong(size)) && size.heapBytes <= maxHeapBytes)
          measured.set(request, size);
        return size.heapBytes;
      },
    };
  };
  return Object.fromEntries(
    Object.entries(service as ServiceDefinition).map(([name, method]) => [
      name,
      limited(name, method as AnyMethod),
    ]),
  );
}
