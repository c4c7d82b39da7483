// Passes each new HTTP/2 stream through the node's scheduler before a call is built for it. Building a
// call costs several times more than refusing a bare stream, and an overloaded node refuses most of them.
//
// Contract: a refused call gets RESOURCE_EXHAUSTED with a retry pushback, and no handler has seen it. The
// time that a call waits here counts against its deadline.

import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { ServiceDefinition } from '@grpc/grpc-js';
import {
  ConcurrencyLimits,
  MAX_URGENT_BYTES,
  type Flow,
  type Priority,
  type RefusableCall,
  type WorkScheduler,
} from '@tidemark/async';
import { ThrottledError, type Clock } from '@tidemark/core';
import { normalizeIpAddress, type PeerConnection } from '@tidemark/net';
import { CLIENT_ID_HEADER } from '../client/index.ts';
import { nodeClock } from '../client/node-clock.ts';
import type { CallStatus } from '../grpc-internals/server-call.ts';
import { isPublicPath } from '../service-codecs.ts';
import { errorStatus, trailersOnly } from './grpc-status.ts';
import type { HeldConnections } from './held-connections.ts';

export interface CallScheduling {
  readonly scheduler: WorkScheduler;
  /** Returns true if the RPC with this name is urgent, or, for a stream, its messages after the first. */
  readonly isUrgent: (name: string) => boolean;
  /**
   * Set this on a server for calls that other nodes forward, to find the client in their headers. Such a call
   * is part of one that the other node has accepted, so it is never refused.
   */
  readonly forwardedFlow?: (headers: IncomingHttpHeaders) => Flow;
}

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
const MAX_TIMEOUT_MS = 2 ** 31 - 1;
/** A timeout in a header has at most eight digits. */
const MAX_TIMEOUT_DIGITS = 99_999_999;

/**
 * Clients with a retry policy wait exactly as long as the pushback says. So refusals use these values in
 * turn, and the clients do not return together.
 */
const PUSHBACKS_MS = [250, 400, 550, 700, 850, 1_000];
const OVERLOADED =
  'this node is overloaded, and has not started the call; try again later, send fewer calls, or add brokers';

/** The statuses are built once, and HTTP/2 sends a repeated header as a single byte. */
const REFUSALS = PUSHBACKS_MS.map((pushbackMs) => {
  const status = errorStatus(new ThrottledError(OVERLOADED, pushbackMs));
  return { status, headers: trailersOnly(status) };
});
const END_STREAM = { endStream: true, sendDate: false };
/**
 * The response takes about this part of the time of a refusal. Node spends the rest on opening and closing
 * the stream, where it cannot be measured.
 */
const RESPONSE_PART = 1 / 7;
const ignore = (): void => undefined;

/** The place of one call in the scheduler, which its requests use after the call has started. */
export class CallTurns {
  readonly flow: Flow;
  readonly #gate: CallGate;
  readonly #isUrgent: boolean;

  constructor(gate: CallGate, flow: Flow, isUrgent: boolean) {
    this.#gate = gate;
    this.flow = flow;
    this.#isUrgent = isUrgent;
  }

  /** `isFirst` is true for the first message of a stream, which starts the stream's work. */
  priority(sizeBytes: number, isFirst: boolean): Priority {
    if (this.#isUrgent && !isFirst && sizeBytes <= MAX_URGENT_BYTES) return 'urgent';
    return this.#gate.isForwarded ? 'begun' : 'new';
  }

  mayStart(priority: Priority): boolean {
    return this.#gate.scheduler.mayStart(this.flow, priority);
  }

  /** Calls `start` in a later turn. */
  wait(priority: Priority, start: () => void): void {
    this.#gate.scheduler.enqueue(this.flow, priority, start);
  }

  /** Like `wait`, for the request of a call that can still be refused as a whole. */
  admit(
    priority: Priority,
    timeoutMs: number,
    start: () => void,
    refuse: (status: CallStatus) => void,
  ): void {
    const gate = this.#gate;
    gate.admit(this.flow, priority, { timeoutMs, start, refuse: () => refuse(gate.nextRefusal().status) });
  }
}

interface GatedMethod {
  /** The priority with which a call starts. */
  readonly priority: Priority;
  readonly hasUrgentRequests: boolean;
  /** Only public unary RPCs have limits. Other calls may be slow on purpose, like a long poll. */
  readonly limits?: ConcurrencyLimits;
}

/** grpc-js rejects such a call when it has its turn. */
const UNKNOWN_METHOD: GatedMethod = { priority: 'new', hasUrgentRequests: false };

function gatedMethod(
  { path, requestStream, responseStream }: ServiceDefinition[string],
  hasUrgentRequests: boolean,
  isForwarded: boolean,
  clock: Clock,
): GatedMethod {
  const isStream = requestStream || responseStream;
  if (hasUrgentRequests && !isStream) return { priority: 'urgent', hasUrgentRequests };
  if (isForwarded) return { priority: 'begun', hasUrgentRequests };
  if (!isPublicPath(path)) return { priority: 'new', hasUrgentRequests };
  if (isStream) return { priority: 'opening', hasUrgentRequests };
  return { priority: 'new', hasUrgentRequests, limits: new ConcurrencyLimits(clock) };
}

export class CallGate {
  readonly scheduler: WorkScheduler;
  readonly #scheduling: CallScheduling;
  readonly #held: HeldConnections;
  readonly #clock: Clock;
  readonly #methods = new Map<string, GatedMethod>();
  readonly #connectionIds = new WeakMap<PeerConnection, number>();
  #connectionCount = 0;
  #refusalCount = 0;

  constructor(
    scheduling: CallScheduling,
    services: readonly ServiceDefinition[],
    held: HeldConnections,
    clock: Clock = nodeClock,
  ) {
    this.#held = held;
    this.#clock = clock;
    this.scheduler = scheduling.scheduler;
    this.#scheduling = scheduling;
    for (const [name, method] of services.flatMap((each) => Object.entries(each)))
      this.#methods.set(method.path, gatedMethod(method, scheduling.isUrgent(name), this.isForwarded, clock));
  }

  get isForwarded(): boolean {
    return this.#scheduling.forwardedFlow !== undefined;
  }

  /** Calls `build` when the call may start, unless the stream is refused or closed before. */
  accept(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    connection: PeerConnection,
    build: (turns: CallTurns) => void,
  ): void {
    const { priority, hasUrgentRequests, limits } =
      this.#methods.get(headers[':path'] ?? '') ?? UNKNOWN_METHOD;
    const flow = this.#scheduling.forwardedFlow?.(headers) ?? this.#flowOf(connection, headers);
    const turns = new CallTurns(this, flow, hasUrgentRequests);
    const timeoutMs = takeTimeoutMs(headers);
    // A stream that the client resets emits an error, which needs a listener.
    stream.on('error', ignore);
    const refuse = (): void => {
      if (stream.closed || stream.destroyed || stream.headersSent) return;
      const [session, startMs] = [stream.session!, this.#clock.monotonicMs()];
      stream.respond(this.nextRefusal().headers, END_STREAM);
      const usedMs = (this.#clock.monotonicMs() - startMs) / RESPONSE_PART;
      this.#held.onRefused(session, usedMs, priority === 'urgent');
    };
    const start = (waitedMs: number): void => {
      if (stream.closed || stream.destroyed) return;
      if (waitedMs > 0 && timeoutMs <= MAX_TIMEOUT_DIGITS)
        headers[TIMEOUT_HEADER] = `${Math.max(0, Math.floor(timeoutMs - waitedMs))}m`;
      const onEnd = limits?.start(flow, timeoutMs);
      if (onEnd !== undefined) stream.on('close', () => onEnd(stream.sentTrailers?.['grpc-status'] === 0));
      this.#held.onStarted(waitedMs);
      build(turns);
    };
    this.#held.onArrived(stream.session!, priority === 'urgent');
    const isStale = timeoutMs < Infinity && priority !== 'urgent' && this.#held.sendsBacklog(stream.session!);
    if (isStale || limits?.isFull(flow) === true) this.scheduler.refuse(flow, { refuse });
    else this.admit(flow, priority, { timeoutMs, start, refuse });
  }

  /** Starts a call or its request now or later. It may be refused, unless another node has forwarded it. */
  admit(flow: Flow, priority: Priority, call: RefusableCall): void {
    const { scheduler } = this;
    if (!this.isForwarded) scheduler.admit(flow, priority, call);
    else if (scheduler.mayStart(flow, priority)) call.start(0);
    else scheduler.enqueue(flow, priority, (waitedMs) => call.start(waitedMs));
  }

  nextRefusal(): (typeof REFUSALS)[number] {
    return REFUSALS[this.#refusalCount++ % REFUSALS.length]!;
  }

  /**
   * The owner is that of the connection's latest call, because this call is not authenticated yet. A proxy
   * sends the calls of many clients over one connection, so the headers that tell them apart select a lane.
   * The scheduler limits each owner's waiting calls, however many lanes its headers make up.
   */
  #flowOf(connection: PeerConnection, headers: IncomingHttpHeaders): Flow {
    let id = this.#connectionIds.get(connection);
    if (id === undefined) this.#connectionIds.set(connection, (id = ++this.#connectionCount));
    const { authorization = '', [CLIENT_ID_HEADER]: clientId = '', 'x-forwarded-for': hosts = '' } = headers;
    return {
      owner: connection.owner ?? normalizeIpAddress(connection.remoteAddress),
      lane:
        authorization || clientId || hosts
          ? `${id} ${authorization} ${String(clientId)} ${String(hosts)}`
          : id,
    };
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
