// grpc-js converts the timeout of a call to 32 bits of milliseconds, so a deadline in 30 days has passed at once.
// Such a call is served without a deadline instead. Its client still cancels it in time. See README.md.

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
