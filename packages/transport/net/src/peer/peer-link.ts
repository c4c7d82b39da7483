// The queue for one peer and lane, with the connection that it is sent on. The connection is opened by the
// first message. Messages are lost when it breaks, and are never resent.
//
// An established connection that breaks is replaced at once. If the peer's process has ended, its host
// refuses the new connection, which is how this node learns that. A process that is just ending may still
// accept it for a moment, so the next attempts follow soon.
//
// A slow attempt may be lost, or may just need its time. So the oldest one continues while new ones start,
// and the first to open is used.

import { totalByteLength, type Clock, type NodeId, type Timer, type PeerEndpoint } from '@tidemark/core';
import { FrameQueue } from './frame-queue.ts';
import {
  OutgoingConnection,
  type DisconnectReason,
  type OutgoingConnectionOptions,
} from './outgoing-connection.ts';

/**
 * Minimum time between the starts of two connection attempts, in ms. Messages are dropped while no attempt
 * may start.
 */
export const RECONNECT_BACKOFF_MS = 100;
/**
 * Replaces `RECONNECT_BACKOFF_MS` for the first attempts after an established connection broke. It doubles
 * with each attempt.
 */
const FIRST_RETRY_AFTER_MS = 5;
/** Maximum number of queued messages. The limit in bytes alone would allow any number of empty messages. */
const MAX_QUEUED_MESSAGES = 65_536;

export interface PeerLinkOptions extends Omit<OutgoingConnectionOptions, 'onOpen' | 'onSlow' | 'onEnd'> {
  readonly clock: Clock;
  readonly to: NodeId;
  /** Maximum size of the queued messages, in bytes. */
  readonly maxQueuedBytes: number;
  /** Calls `flush` before the next turn of the event loop. */
  readonly schedule: (link: PeerLink) => void;
  /** The peer's host refuses connections. */
  readonly onRefused: () => void;
}

export class PeerLink {
  readonly endpoint: PeerEndpoint;
  readonly #options: PeerLinkOptions;
  readonly #queue = new FrameQueue();
  #connection: OutgoingConnection | undefined;
  /** An earlier attempt that continues beside `#connection`. */
  #slowAttempt: OutgoingConnection | undefined;
  #isOpen = false;
  #isClosed = false;
  /** Whether the messages of this turn of the event loop are still being collected. */
  isScheduled = false;
  #isWriting = false;
  #attemptedAtMs = -Infinity;
  #retryAfterMs = RECONNECT_BACKOFF_MS;
  #retry: Timer | undefined;
  #queuedBytes = 0;
  #queued = 0;
  /** The part of the queue that is being written. */
  #writingBytes = 0;
  #writing = 0;
  dropped = 0;

  constructor(options: PeerLinkOptions) {
    this.endpoint = options.endpoint;
    this.#options = options;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Returns false if the message was dropped. If `isOwned`, its parts never change from now on. */
  send(parts: readonly Uint8Array[], isOwned: boolean): boolean {
    const bytes = totalByteLength(parts);
    const isTaken =
      this.#queuedBytes + bytes <= this.#options.maxQueuedBytes &&
      this.#queued < MAX_QUEUED_MESSAGES &&
      (this.#connection !== undefined || this.#connect());
    if (!isTaken) {
      this.dropped += 1;
      return false;
    }
    this.#queuedBytes += bytes;
    this.#queued += 1;
    this.#queue.add(parts, isOwned);
    this.#schedule();
    return true;
  }

  /** Writes everything that is queued, unless the previous write still waits for the peer. */
  flush(): void {
    this.isScheduled = false;
    if (!this.#isOpen || this.#isWriting || this.#queue.isEmpty) return;
    this.#isWriting = true;
    this.#writingBytes = this.#queuedBytes;
    this.#writing = this.#queued;
    this.#connection?.write(this.#queue.take(), this.#onWritten);
  }

  /** Sends what is queued if the peer takes it, and closes the connection. */
  close(): void {
    this.flush();
    this.#isClosed = true;
    this.#retry?.cancel();
    this.#connection?.close();
    this.#slowAttempt?.close();
    this.#reset();
  }

  #schedule(): void {
    if (this.isScheduled || this.#isWriting || !this.#isOpen) return;
    this.isScheduled = true;
    this.#options.schedule(this);
  }

  readonly #onWritten = (): void => {
    this.#isWriting = false;
    this.#queuedBytes -= this.#writingBytes;
    this.#queued -= this.#writing;
    this.#queue.written();
    if (!this.#queue.isEmpty) this.#schedule();
  };

  /** Returns false if the previous attempt was too recent. */
  #connect(): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#isClosed || nowMs - this.#attemptedAtMs < this.#retryAfterMs) return false;
    this.#attemptedAtMs = nowMs;
    const connection: OutgoingConnection = new OutgoingConnection({
      ...this.#options,
      onOpen: () => this.#opened(connection),
      onSlow: () => {
        if (this.#slowAttempt === undefined) this.#slowAttempt = connection;
        else connection.close();
        this.#ended('failed');
      },
      onEnd: (end) => {
        if (connection === this.#connection) this.#ended(end);
        else {
          this.#slowAttempt = undefined;
          if (end === 'refused') this.#options.onRefused();
        }
      },
    });
    this.#connection = connection;
    return true;
  }

  #opened(connection: OutgoingConnection): void {
    const other = connection === this.#connection ? this.#slowAttempt : this.#connection;
    other?.close();
    this.#connection = connection;
    this.#slowAttempt = undefined;
    this.#isOpen = true;
    this.#retryAfterMs = RECONNECT_BACKOFF_MS;
    this.flush();
  }

  #ended(end: DisconnectReason): void {
    const { clock, onRefused } = this.#options;
    // Reconnect immediately only if the connection had lasted a while. Otherwise a connection that keeps
    // breaking right after the handshake would be retried without any backoff.
    const wasSteady = this.#isOpen && clock.monotonicMs() - this.#attemptedAtMs >= RECONNECT_BACKOFF_MS;
    this.#reset();
    if (end === 'refused') {
      this.#retryAfterMs = RECONNECT_BACKOFF_MS;
      onRefused();
    } else if (wasSteady) {
      this.#retryAfterMs = FIRST_RETRY_AFTER_MS;
      this.#connect();
    } else if (this.#retryAfterMs < RECONNECT_BACKOFF_MS) {
      this.#retryAfterMs = Math.min(this.#retryAfterMs * 2, RECONNECT_BACKOFF_MS);
      this.#retry = clock.setTimer(this.#retryAfterMs, () => {
        if (this.#connection === undefined) this.#connect();
      });
    }
  }

  #reset(): void {
    this.#connection = undefined;
    this.#isOpen = false;
    this.#isWriting = false;
    this.#queue.clear();
    this.#queuedBytes = 0;
    this.#queued = 0;
  }
}
