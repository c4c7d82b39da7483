// Wraps every request decoder. A small message can decode to a large object (an empty repeated message takes
// 2 bytes on the wire and 200 in memory), so requests without record data have a lower limit than
// `socket.request.max.bytes`. If decoding fails, the handler receives an UndecodableRequest and returns the
// reason, while grpc-js alone would return INTERNAL.

import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';
import { TidemarkError } from '@tidemark/core';
import { requestShape } from '../definitions.ts';
import { MessageReader, WIRE_BYTES } from '../protobuf-wire.ts';
import type { MessageShape } from '../service-codecs.ts';

/** Maximum size of a request other than a produce request, in bytes. Enough for about 10,000 partitions. */
export const MAX_CONTROL_REQUEST_BYTES = 1024 * 1024;
/**
 * Maximum size of a request that carries the results, data or IDs of jobs. Without its string and bytes
 * fields, the request must still fit into `MAX_CONTROL_REQUEST_BYTES`.
 */
const MAX_CONTENT_REQUEST_BYTES = 4 * 1024 * 1024;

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

/** The size of the strings and bytes in a message, which do not grow when they are decoded. */
function contentBytes(reader: MessageReader, shape: MessageShape): number {
  let bytes = 0;
  while (reader.next()) {
    const field = reader.wire === WIRE_BYTES ? shape.fields.find(({ id }) => id === reader.field) : undefined;
    if (field === undefined || field.kind === 'map') reader.skip();
    else if (field.message !== undefined) bytes += contentBytes(reader.nested(), field.message);
    else if (field.type === 'string' || field.type === 'bytes') bytes += reader.bytes().length;
    else reader.skip();
  }
  return bytes;
}

function checkStructure({ path }: AnyMethod, request: Buffer): void {
  const bytes = request.length - contentBytes(new MessageReader(request), requestShape(path));
  if (bytes > MAX_CONTROL_REQUEST_BYTES)
    throw new Error(
      `the request has ${bytes} bytes besides its strings and bytes, above the limit of ${MAX_CONTROL_REQUEST_BYTES}`,
    );
}

function guarded(method: AnyMethod, maxBytes: number): AnyMethod {
  return {
    ...method,
    requestDeserialize: (bytes: Buffer): unknown => {
      if (bytes.length > maxBytes) {
        return new UndecodableRequest(
          `the request has ${bytes.length} bytes, above the limit of ${maxBytes}`,
        );
      }
      try {
        if (maxBytes === MAX_CONTENT_REQUEST_BYTES && bytes.length > MAX_CONTROL_REQUEST_BYTES)
          checkStructure(method, bytes);
        return method.requestDeserialize(bytes);
      } catch (thrown) {
        return new UndecodableRequest(thrown);
      }
    },
  };
}

/**
 * Wraps the decoders of a service. `recordMethods` contain record data and are limited only by the listener.
 * `contentMethods` contain parts of jobs.
 */
export function withDecodeLimits(
  service: object,
  recordMethods: readonly string[] = [],
  contentMethods: readonly string[] = [],
): ServiceDefinition {
  const limitOf = (name: string): number => {
    if (recordMethods.includes(name)) return Infinity;
    return contentMethods.includes(name) ? MAX_CONTENT_REQUEST_BYTES : MAX_CONTROL_REQUEST_BYTES;
  };
  return Object.fromEntries(
    Object.entries(service as ServiceDefinition).map(([name, method]) => [
      name,
      guarded(method as AnyMethod, limitOf(name)),
    ]),
  );
}
