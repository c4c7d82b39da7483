// grpc-js converts the timeout of a call to a 32-bit number of milliseconds, so a timeout of 30 days
// overflows and expires immediately. Calls with a timeout that would overflow are served without a deadline
// instead. The client still cancels the call when its deadline passes. See README.md.

import type { IncomingHttpHeaders, ServerHttp2Session } from 'node:http2';

const MAX_TIMEOUT_MS = 2 ** 31 - 1;
/** A timeout has at most 8 digits, so the smaller units cannot exceed the limit. */
const UNIT_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000 };

export function dropDistantDeadlines(session: ServerHttp2Session): void {
  session.prependListener('stream', (_stream, headers: IncomingHttpHeaders) => {
    const timeout = headers['grpc-timeout'];
    if (typeof timeout !== 'string') return;
    const timeoutMs = Number.parseInt(timeout, 10) * (UNIT_MS[timeout.slice(-1)] ?? 0);
    if (timeoutMs > MAX_TIMEOUT_MS) delete headers['grpc-timeout'];
  });
}
