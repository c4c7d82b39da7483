// Request-response between nodes over two channels of one-way messages, which may be lost, duplicated and
// reordered. Contract: every call settles by its deadline. A request is executed at most once, by one process
// of the server. The work in flight is bounded on both sides. There are no retries here: the caller knows
// which requests are safe to repeat.

import {
  type Clock,
  failure,
  type Failure,
  invariant,
  MAX_TIMER_MS,
  type NetworkMessage,
  type NodeId,
  type Prng,
  TidemarkError,
  type Timer,
} from '@tidemark/core';
import {
  decodeResponseFrame,
  decodeRequestFrame,
  encodeResponseFrame,
  encodeRequestFrame,
  type PeerResponse,
  type RequestFrame,
} from './peer-request-frames.ts';
import { PeerRequestWindow, SUPERSEDING_GAP } from './peer-request-window.ts';
import type { PeerChannel } from './peer-router.ts';

export type { PeerResponse } from './peer-request-frames.ts';

export interface PeerRequestLimits {
  /** Limits of calls that wait for a response: their number, and the total size of their bodies. */
  readonly maxCalls: number;
  readonly maxCallBytes: number;
  /** Limits of requests being served for other nodes: their number, and the total size of their bodies. */
  readonly maxServed: number;
  readonly maxServedBytes: number;
}

const MIB = 1024 * 1024;

export const defaultPeerRequestLimits: PeerRequestLimits = {
  maxCalls: 4096,
  maxCallBytes: 16 * MIB,
  maxServed: 4096,
  maxServedBytes: 16 * MIB,
};

export interface PeerRequestsOptions {
  readonly requests: PeerChannel;
  readonly responses: PeerChannel;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly limits: PeerRequestLimits;
  /** A handler failed with an unexpected error. This is a bug and the process must end. */
  readonly onFatal: (cause: unknown) => void;
}

export interface IncomingPeerCall {
  /** By this node's monotonic clock, in ms. The caller stops waiting at this time at the latest. */
  readonly deadlineMs: number;
}

/**
 * Rejects with TidemarkError to return an error to the caller. `body` is a view of the message and does not
 * change.
 */
export type PeerRequestHandler = (
  from: NodeId,
  body: Uint8Array,
  call: IncomingPeerCall,
) => Promise<Uint8Array>;

interface WaitingCall {
  readonly bytes: number;
  readonly mayBeAbandoned: boolean;
  readonly timer: Timer;
  readonly settle: (response: PeerResponse) => void;
}

/** State of the calls to one node. */
interface Server {
  sequence: number;
  readonly waiting: Map<number, WaitingCall>;
}

/** Limit of caller incarnations to remember. The least recently active one is dropped first. */
const MAX_CALLERS = 1024;

export class PeerRequests {
  readonly #options: PeerRequestsOptions;
  readonly #incarnation: number;
  readonly #handlers = new Map<number, PeerRequestHandler>();
  readonly #servers = new Map<NodeId, Server>();
  readonly #callers = new Map<string, PeerRequestWindow>();
  #calls = 0;
  #callBytes = 0;
  #served = 0;
  #servedBytes = 0;
  #ignored = 0;
  #abandonedAtOffset = -1;
  #closed = false;

  constructor(options: PeerRequestsOptions) {
    this.#options = options;
    // 48 random bits, so that responses to an earlier process of this node are ignored.
    this.#incarnation = options.prng.below(2 ** 16) * 2 ** 32 + options.prng.uint32();
    options.requests.onMessage((message) => this.#request(message));
    options.responses.onMessage((message) => this.#onResponse(message));
  }

  /** Number of calls that wait for a response. */
  get waitingCalls(): number {
    return this.#calls;
  }

  /** Number of requests being served for other nodes. */
  get servedRequests(): number {
    return this.#served;
  }

  /** Number of ignored messages: duplicate, late or malformed. */
  get ignored(): number {
    return this.#ignored;
  }

  /**
   * Sends a request to `to`. `timeoutMs` is an integer up to 2^31 - 1. Besides the handler's errors:
   * NETWORK_EXCEPTION and THROTTLING_QUOTA_EXCEEDED (nothing happened), UNSUPPORTED_VERSION (the node has no
   * handler for this kind), REQUEST_TIMED_OUT (no response before the deadline or `close`; the outcome is
   * unknown).
   *
   * `unfencedAtOffset` is a metadata offset at which `to` is an unfenced broker. The call then also ends,
   * with REQUEST_TIMED_OUT, in `abandonCalls`.
   */
  call(
    to: NodeId,
    kind: number,
    body: Uint8Array,
    timeoutMs: number,
    unfencedAtOffset = -1,
  ): Promise<PeerResponse> {
    invariant(Number.isInteger(kind) && kind >= 0 && kind <= 255, 'a kind is a byte', { kind });
    if (this.#closed) return Promise.resolve(failure('NETWORK_EXCEPTION', 'This node is shutting down.'));
    const error = this.#tooManyCalls(body.length);
    if (error !== undefined) return Promise.resolve(error);
    const { clock, requests } = this.#options;
    const boundedMs = Math.min(Math.max(0, Math.floor(timeoutMs)), MAX_TIMER_MS);
    const server = this.#server(to);
    const sequence = (server.sequence += 1);
    const frame = encodeRequestFrame({
      kind,
      incarnation: this.#incarnation,
      sequence,
      sentAtMs: Math.floor(clock.monotonicMs()),
      timeoutMs: boundedMs,
      unfencedAtOffset,
      body,
    });
    if (!requests.sendPrefixed(to, frame)) {
      return Promise.resolve(failure('NETWORK_EXCEPTION', `Node ${to} cannot be reached.`));
    }
    return new Promise((settle) => {
      const timer = clock.setTimer(boundedMs, () =>
        this.#settle(
          server,
          sequence,
          failure('REQUEST_TIMED_OUT', `Node ${to} did not respond within ${boundedMs} ms.`),
        ),
      );
      server.waiting.set(sequence, {
        bytes: body.length,
        mayBeAbandoned: unfencedAtOffset >= 0,
        timer,
        settle,
      });
      this.#calls += 1;
      this.#callBytes += body.length;
    });
  }

  /** Registers the handler for requests of this kind (0 to 255). */
  serve(kind: number, handler: PeerRequestHandler): void {
    invariant(!this.#handlers.has(kind), 'one handler serves a kind', { kind });
    this.#handlers.set(kind, handler);
  }

  /** Called when the broker was fenced, or when one of its links was found to be cut. */
  abandonCalls(node: NodeId): void {
    const server = this.#server(node);
    // The broker may keep a partition, and get a retry before it has called `rejectAbandoned`.
    server.sequence += SUPERSEDING_GAP;
    const cause = failure('REQUEST_TIMED_OUT', `Broker ${node} was fenced or cut off before it responded.`);
    for (const [sequence, { mayBeAbandoned }] of server.waiting)
      if (mayBeAbandoned) this.#settle(server, sequence, cause);
  }

  /**
   * Called when the metadata at `metadataOffset` makes other nodes abandon their calls to this broker. From
   * now on, it rejects requests that were sent based on older metadata. Otherwise this could happen:
   * 1. A write request to this broker is delayed in the network.
   * 2. This broker is fenced. The caller sends that write and later ones to the new leader.
   * 3. This broker becomes the leader again.
   * 4. The delayed request arrives before its deadline, and overwrites the later writes.
   */
  rejectAbandoned(metadataOffset: number): void {
    this.#abandonedAtOffset = metadataOffset;
  }

  /**
   * Fails all waiting calls and stops sending and responding. Does not wait for requests being served.
   * Idempotent.
   */
  close(): void {
    this.#closed = true;
    const cause = failure('REQUEST_TIMED_OUT', 'This node is shutting down; the outcome is unknown.');
    for (const server of this.#servers.values()) {
      for (const sequence of [...server.waiting.keys()]) this.#settle(server, sequence, cause);
    }
  }

  #server(node: NodeId): Server {
    let server = this.#servers.get(node);
    if (server === undefined) {
      server = { sequence: 0, waiting: new Map() };
      this.#servers.set(node, server);
    }
    return server;
  }

  #tooManyCalls(bytes: number): Failure | undefined {
    const { maxCalls, maxCallBytes } = this.#options.limits;
    if (this.#calls < maxCalls && this.#callBytes + bytes <= maxCallBytes) return undefined;
    return failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `${this.#calls} requests (${this.#callBytes} bytes) are waiting for other nodes. Try again later.`,
    );
  }

  /** Settles the call if it is still waiting. Returns whether it was. */
  #settle(server: Server, sequence: number, response: PeerResponse): boolean {
    const call = server.waiting.get(sequence);
    if (call === undefined) return false;
    server.waiting.delete(sequence);
    this.#calls -= 1;
    this.#callBytes -= call.bytes;
    call.timer.cancel();
    call.settle(response);
    return true;
  }

  #onResponse({ from, payload }: NetworkMessage): void {
    const frame = decodeResponseFrame(payload);
    const server = this.#servers.get(from);
    const settled =
      frame !== undefined &&
      server !== undefined &&
      frame.incarnation === this.#incarnation &&
      this.#settle(server, frame.sequence, frame.response);
    if (!settled) this.#ignored += 1;
  }

  #request({ from, payload }: NetworkMessage): void {
    if (this.#closed) return;
    const frame = decodeRequestFrame(payload);
    // Register the sequence number before any rejection. A caller that was rejected relies on nothing having
    // happened, so a duplicate must not be executed either.
    const window = frame && this.#caller(from, frame.incarnation);
    if (frame === undefined || window?.admit(frame.sequence) !== true) {
      this.#ignored += 1;
      return;
    }
    const nowMs = this.#options.clock.monotonicMs();
    const leftMs = frame.timeoutMs - window.lateMs(frame.sentAtMs, nowMs);
    const handler = this.#handlers.get(frame.kind);
    if (leftMs <= 0) this.#ignored += 1;
    else if (frame.unfencedAtOffset >= 0 && frame.unfencedAtOffset < this.#abandonedAtOffset) {
      this.#reply(from, frame, failure('NETWORK_EXCEPTION', 'The broker was fenced or cut off. Try again.'));
    } else if (handler === undefined) {
      const unknown = failure(
        'UNSUPPORTED_VERSION',
        `This node does not support requests of kind ${frame.kind}.`,
      );
      this.#reply(from, frame, unknown);
    } else void this.#serve(from, frame, handler, { deadlineMs: nowMs + leftMs });
  }

  async #serve(
    from: NodeId,
    frame: RequestFrame,
    handler: PeerRequestHandler,
    call: IncomingPeerCall,
  ): Promise<void> {
    const { maxServed, maxServedBytes } = this.#options.limits;
    const bytes = frame.body.length;
    if (this.#served >= maxServed || this.#servedBytes + bytes > maxServedBytes) {
      const throttled = `${this.#served} requests are in progress on this node. Try again later.`;
      this.#reply(from, frame, failure('THROTTLING_QUOTA_EXCEEDED', throttled));
      return;
    }
    this.#served += 1;
    this.#servedBytes += bytes;
    try {
      this.#reply(from, frame, { ok: true, body: await handler(from, frame.body, call) });
    } catch (thrown) {
      if (thrown instanceof TidemarkError) this.#reply(from, frame, failure(thrown.error, thrown.detail));
      else this.#options.onFatal(thrown);
    } finally {
      this.#served -= 1;
      this.#servedBytes -= bytes;
    }
  }

  /** If the network rejects the response, it is lost like any other message and the caller times out. */
  #reply(to: NodeId, { incarnation, sequence }: RequestFrame, response: PeerResponse): void {
    if (this.#closed) return;
    this.#options.responses.sendPrefixed(to, encodeResponseFrame({ incarnation, sequence, response }));
  }

  #caller(node: NodeId, incarnation: number): PeerRequestWindow {
    const name = `${node}:${incarnation}`;
    const window = this.#callers.get(name) ?? new PeerRequestWindow();
    // Moves the caller to the end of the map, which is ordered by last activity.
    this.#callers.delete(name);
    this.#callers.set(name, window);
    if (this.#callers.size > MAX_CALLERS) {
      const [oldest] = this.#callers.keys();
      invariant(oldest !== undefined, 'a map above its bound has a first key');
      this.#callers.delete(oldest);
    }
    return window;
  }
}
