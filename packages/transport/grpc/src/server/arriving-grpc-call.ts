// Presents the bare HTTP/2 stream of a gRPC call to the `CallGate`. A refused call gets RESOURCE_EXHAUSTED
// with a retry pushback.

import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { MAX_INT32, type ThrottledError } from '@tidemark/core';
import type { PeerConnection } from '@tidemark/net';
import type { CallStatus } from '../grpc-internals/server-call.ts';
import { REFUSALS, type ArrivingCall, type CallTurns } from './call-gate.ts';
import { errorStatus, trailersOnly } from './grpc-status.ts';

export const TIMEOUT_HEADER = 'grpc-timeout';
export const TIMEOUT_UNIT_MS: Readonly<Record<string, number>> = {
  H: 3.6e6,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};
/**
 * grpc-js converts a timeout to a 32-bit number of milliseconds, so one of 30 days would expire immediately.
 * A call with a longer timeout is served without a deadline. Its client still cancels it in time.
 */
const MAX_TIMEOUT_MS = MAX_INT32;
/** A timeout in a header has at most eight digits. */
const MAX_TIMEOUT_DIGITS = 99_999_999;

/** The statuses are built once, and HTTP/2 sends a repeated header as a single byte. */
const RESPONSES = new Map(
  REFUSALS.map((error) => {
    const status = errorStatus(error);
    return [error, { status, headers: trailersOnly(status) }];
  }),
);
const END_STREAM = { endStream: true, sendDate: false };
const ignore = (): void => undefined;

/** Returns the status for an error with which the gate has refused a call. */
export const refusalStatus = (error: ThrottledError): CallStatus => RESPONSES.get(error)!.status;

export class ArrivingGrpcCall implements ArrivingCall {
  readonly path;
  readonly headers;
  readonly connection;
  readonly session;
  readonly timeoutMs;
  readonly responsePart = 1 / 7;
  readonly #stream: ServerHttp2Stream;
  readonly #build: (turns: CallTurns) => void;

  /** `build` is called when the call may start. */
  constructor(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    connection: PeerConnection,
    build: (turns: CallTurns) => void,
  ) {
    this.path = headers[':path'] ?? '';
    this.headers = headers;
    this.connection = connection;
    this.session = stream.session!;
    this.timeoutMs = takeTimeoutMs(headers);
    // A stream that the client resets emits an error, which needs a listener.
    this.#stream = stream.on('error', ignore);
    this.#build = build;
  }

  get isClosed(): boolean {
    return this.#stream.closed || this.#stream.destroyed || this.#stream.headersSent;
  }

  refuse(error: ThrottledError): void {
    this.#stream.respond(RESPONSES.get(error)!.headers, END_STREAM);
  }

  start(turns: CallTurns, waitedMs: number, onEnd: ((hasSucceeded: boolean) => void) | undefined): void {
    const stream = this.#stream;
    if (waitedMs > 0 && this.timeoutMs <= MAX_TIMEOUT_DIGITS)
      this.headers[TIMEOUT_HEADER] = `${Math.max(0, Math.floor(this.timeoutMs - waitedMs))}m`;
    if (onEnd !== undefined) stream.on('close', () => onEnd(stream.sentTrailers?.['grpc-status'] === 0));
    this.#build(turns);
  }
}

/** Returns the timeout of a call in ms, or Infinity. Removes a timeout that grpc-js would misread. */
function takeTimeoutMs(headers: IncomingHttpHeaders): number {
  const timeout = headers[TIMEOUT_HEADER];
  if (typeof timeout !== 'string') return Infinity;
  const timeoutMs = Number.parseInt(timeout, 10) * (TIMEOUT_UNIT_MS[timeout.slice(-1)] ?? NaN);
  if (timeoutMs > MAX_TIMEOUT_MS) delete headers['grpc-timeout'];
  // A call with a malformed timeout is rejected when it starts.
  return timeoutMs >= 0 && timeoutMs <= MAX_TIMEOUT_MS ? timeoutMs : Infinity;
}
