// Wraps every request decoder. A small message can decode to a large object (an empty repeated message takes 2 bytes on the wire and 200 in
// memory), so requests without record data have a lower limit than `socket.request.max.bytes`. If decoding fails, the handler receives an
// UndecodableRequest and returns the reason, while grpc-js alone would return INTERNAL.

import type { MethodDefinition, ServiceDefinition } from '@grpc/grpc-js';

/** Maximum size of a request other than a produce request, in bytes. Enough for about 10,000 partitions. */
export const MAX_CONTROL_REQUEST_BYTES = 1024 * 1024;

/** Replaces a request that could not be decoded. */
export class UndecodableRequest {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}

type AnyMethod = MethodDefinition<unknown, unknown>;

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
        return method.requestDeserialize(bytes);
      } catch (thrown) {
        return new UndecodableRequest(thrown instanceof Error ? thrown.message : String(thrown));
      }
    },
  };
}

/** Wraps the decoders of a service. `recordMethods` contain record data and are limited only by the listener. */
export function withDecodeLimits(service: object, recordMethods: readonly string[] = []): ServiceDefinition {
  return Object.fromEntries(
    Object.entries(service as ServiceDefinition).map(([name, method]) => [
      name,
      guarded(method as AnyMethod, recordMethods.includes(name) ? Infinity : MAX_CONTROL_REQUEST_BYTES),
    ]),
  );
}
