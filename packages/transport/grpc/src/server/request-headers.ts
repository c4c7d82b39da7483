// Keeps one invalid character from hiding a whole header of a call.

import type { IncomingHttpHeaders } from 'node:http2';

const UNPRINTABLE = /[^ -~]/g;

/**
 * gRPC allows only printable ASCII, so other characters become question marks. grpc-js would drop the whole
 * header, with which a client could hide the address that a proxy appends to its `x-forwarded-for`.
 */
export function sanitizeHeaders(headers: IncomingHttpHeaders): void {
  for (const name of Object.keys(headers)) {
    const value = headers[name];
    if (typeof value === 'string' && value.search(UNPRINTABLE) >= 0)
      headers[name] = value.replace(UNPRINTABLE, '?');
  }
}
