// Passes each new call through the node's scheduler before it is built, whatever its protocol. Building a
// call costs several times more than refusing it, and an overloaded node refuses most of them.
//
// Contract: a refused call gets a `ThrottledError`, and no handler has seen it. The time that a call waits
// here counts against its deadline.

import type { IncomingHttpHeaders } from 'node:http';
import type { ServiceDefinition } from '@grpc/grpc-js';
import {
  ConcurrencyLimits,
  MAX_URGENT_BYTES,
  WAIT_PART,
  type Flow,
  type Priority,
  type RefusableCall,
  type WorkScheduler,
} from '@tidemark/async';
import { ThrottledError, type Clock } from '@tidemark/core';
import { normalizeIpAddress, type PeerConnection } from '@tidemark/net';
import { CLIENT_ID_HEADER } from '../client/index.ts';
import { nodeClock } from '../client/node-clock.ts';
import { isPublicPath } from '../service-codecs.ts';
import type { HeldConnections, HeldSession } from './held-connections.ts';
import { LateRefusals } from './late-refusals.ts';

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

/** A call as its protocol presents it to the gate. At most one of `start` and `refuse` is called. */
export interface ArrivingCall {
  /** `/package.Service/Method` */
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly connection: PeerConnection;
  /**
   * The means to keep the connection from bringing further calls. It is undefined if the connection carries
   * one call at a time, so that a client needs many connections.
   */
  readonly session: HeldSession | undefined;
  /** The time until the caller's deadline, in ms, or Infinity. */
  readonly timeoutMs: number;
  /** True if the call can no longer get a response. */
  readonly isClosed: boolean;
  /**
   * `refuse` takes about this part (0 to 1) of the time of a refusal. Node spends the rest on parsing and
   * closing the call, where it cannot be measured. It matters only with a `session`, and is 1 by default.
   */
  readonly responsePart?: number | undefined;
  refuse(error: ThrottledError): void;
  /** If there is an `onEnd`, it must be called exactly once, when the call has ended. */
  start(turns: CallTurns, waitedMs: number, onEnd: ((hasSucceeded: boolean) => void) | undefined): void;
}

/**
 * Clients with a retry policy wait exactly as long as the pushback says. So refusals use these values in
 * turn, and the clients do not return together.
 */
const PUSHBACKS_MS = [250, 400, 550, 700, 850, 1_000];
const OVERLOADED =
  'this node is overloaded, and has not started the call; try again later, send fewer calls, or add brokers';

/** All errors with which the gate refuses calls, so that a protocol can build its responses once. */
export const REFUSALS = PUSHBACKS_MS.map((pushbackMs) => new ThrottledError(OVERLOADED, pushbackMs));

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
    refuse: (error: ThrottledError) => void,
  ): void {
    const gate = this.#gate;
    gate.admit(this.flow, priority, { timeoutMs, start, refuse: () => refuse(gate.nextRefusal()) });
  }
}

interface GatedMethod {
  /** The priority with which a call starts. */
  readonly priority: Priority;
  readonly hasUrgentRequests: boolean;
  /** Only public unary RPCs have limits. Other calls may be slow on purpose, like a long poll. */
  readonly limits?: ConcurrencyLimits;
}

/** Such a call is rejected when it has its turn. */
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

type Start = RefusableCall['start'];

interface GatedCall extends RefusableCall {
  /** True if the call has used up too much of its time before it arrived. */
  readonly isStale: boolean;
}

export class CallGate {
  readonly scheduler: WorkScheduler;
  readonly #scheduling: CallScheduling;
  readonly #held: HeldConnections;
  readonly #late: LateRefusals;
  readonly #clock: Clock;
  readonly #methods = new Map<string, GatedMethod>();
  readonly #connectionIds = new WeakMap<PeerConnection, number>();
  readonly #usedConnections = new WeakSet<PeerConnection>();
  #connectionCount = 0;
  #refusalCount = 0;

  constructor(
    scheduling: CallScheduling,
    services: readonly ServiceDefinition[],
    held: HeldConnections,
    clock: Clock = nodeClock,
  ) {
    this.#held = held;
    this.#late = new LateRefusals(clock);
    this.#clock = clock;
    this.scheduler = scheduling.scheduler;
    this.#scheduling = scheduling;
    for (const [name, method] of services.flatMap((each) => Object.entries(each)))
      this.#methods.set(method.path, gatedMethod(method, scheduling.isUrgent(name), this.isForwarded, clock));
  }

  get isForwarded(): boolean {
    return this.#scheduling.forwardedFlow !== undefined;
  }

  /** Starts the call when it has its turn, unless it is refused or closed before. */
  accept(call: ArrivingCall): void {
    const { session } = call;
    const { priority, hasUrgentRequests, limits } = this.#methods.get(call.path) ?? UNKNOWN_METHOD;
    const flow = this.#scheduling.forwardedFlow?.(call.headers) ?? this.#flowOf(call);
    const start = (waitedMs: number): void => {
      const onEnd = limits?.start(flow, call.timeoutMs);
      call.start(new CallTurns(this, flow, hasUrgentRequests), waitedMs, onEnd);
    };
    const gated =
      session === undefined
        ? this.#onlyCallOfConnection(call, start)
        : this.#callOfSession(call, session, priority === 'urgent', start);
    if (gated.isStale || limits?.isFull(flow) === true) this.scheduler.refuse(flow, gated);
    else this.admit(flow, priority, gated);
  }

  /**
   * Refuses a call without a `session` if its owner has too many calls waiting or running, and returns true
   * then. Such a connection cannot be held, so the cost of a refusal decides how many calls an overloaded
   * node completes. A protocol should therefore ask before it does any other work for the call.
   */
  tryRefuse(call: ArrivingCall): boolean {
    const { path, session, timeoutMs } = call;
    if (session !== undefined) return false;
    const { priority, limits } = this.#methods.get(path) ?? UNKNOWN_METHOD;
    const flow = this.#flowOf(call);
    const isFull =
      limits?.isFull(flow) === true ||
      this.scheduler.isFull(flow, priority, { timeoutMs, blocksConnection: true });
    if (isFull) this.scheduler.refuse(flow, { refuse: this.#refusalOf(call, this.#markUsed(call)) });
    return isFull;
  }

  /** Starts a call or its request now or later. It may be refused, unless another node has forwarded it. */
  admit(flow: Flow, priority: Priority, call: RefusableCall): void {
    const { scheduler } = this;
    if (!this.isForwarded) scheduler.admit(flow, priority, call);
    else if (scheduler.mayStart(flow, priority)) call.start(0);
    else scheduler.enqueue(flow, priority, (waitedMs) => call.start(waitedMs));
  }

  nextRefusal(): ThrottledError {
    return REFUSALS[this.#refusalCount++ % REFUSALS.length]!;
  }

  #callOfSession(call: ArrivingCall, session: HeldSession, isUrgent: boolean, start: Start): GatedCall {
    const { timeoutMs } = call;
    this.#held.onArrived(session, isUrgent);
    return {
      timeoutMs,
      isStale: timeoutMs < Infinity && !isUrgent && this.#held.sendsBacklog(session),
      start: (waitedMs) => {
        if (call.isClosed) return;
        this.#held.onStarted(waitedMs);
        start(waitedMs);
      },
      refuse: () => this.#refuseAndCount(call, session, isUrgent),
    };
  }

  /**
   * The first call has waited in the kernel with its connection. If it missed its deadline, its client would
   * replace the connection, and so keep the kernel's queue full for all others. A refusal keeps it open.
   */
  #onlyCallOfConnection(call: ArrivingCall, start: Start): GatedCall {
    const { connection, timeoutMs } = call;
    const isFirst = this.#markUsed(call);
    const acceptWaitMs = isFirst ? (connection.acceptWaitMs ?? 0) : 0;
    return {
      timeoutMs: timeoutMs - acceptWaitMs,
      isStale: acceptWaitMs > timeoutMs * WAIT_PART,
      blocksConnection: true,
      start: (waitedMs) => {
        if (!call.isClosed) start(acceptWaitMs + waitedMs);
      },
      refuse: this.#refusalOf(call, isFirst),
    };
  }

  /** Returns true if the call is the first one of its connection. */
  #markUsed({ connection }: ArrivingCall): boolean {
    if (this.#usedConnections.has(connection)) return false;
    this.#usedConnections.add(connection);
    return true;
  }

  #refusalOf(call: ArrivingCall, isFirst: boolean): () => void {
    const refuse = (): void => {
      if (!call.isClosed) call.refuse(this.nextRefusal());
    };
    return isFirst ? refuse : this.#late.onArrived(call.timeoutMs, refuse);
  }

  #refuseAndCount(call: ArrivingCall, session: HeldSession, isUrgent: boolean): void {
    if (call.isClosed) return;
    const startMs = this.#clock.monotonicMs();
    call.refuse(this.nextRefusal());
    const usedMs = (this.#clock.monotonicMs() - startMs) / (call.responsePart ?? 1);
    this.#held.onRefused(session, usedMs, isUrgent);
  }

  /**
   * The owner is that of the connection's latest call, because this call is not authenticated yet. A proxy
   * sends the calls of many clients over one connection, so the headers that tell them apart select a lane.
   * The scheduler limits each owner's waiting calls, however many lanes its headers make up.
   */
  #flowOf({ connection, headers, session }: ArrivingCall): Flow {
    // A lane may always run one call, so connections with one call each would escape the concurrency limit.
    const id = session === undefined ? connection.remoteAddress : this.#idOf(connection);
    const { authorization = '', [CLIENT_ID_HEADER]: clientId = '', 'x-forwarded-for': hosts = '' } = headers;
    return {
      owner: connection.owner ?? normalizeIpAddress(connection.remoteAddress),
      lane:
        authorization || clientId || hosts
          ? `${id} ${authorization} ${String(clientId)} ${String(hosts)}`
          : id,
    };
  }

  #idOf(connection: PeerConnection): number {
    let id = this.#connectionIds.get(connection);
    if (id === undefined) this.#connectionIds.set(connection, (id = ++this.#connectionCount));
    return id;
  }
}
