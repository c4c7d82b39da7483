// The follower's side of the fetch session with one leader broker: sends positions and acknowledgements, and
// passes responses to the replicas. Contract: all events of one event loop turn share a message. Nothing is
// sent while no partition is followed.

import { DelayMeter } from '@tidemark/async';
import { type BrokerEpoch, DeadlineTimer, type Offset } from '@tidemark/core';
import {
  FollowerSession,
  type RequestedPosition,
  type FollowerFetchResponse,
  type LeaderMessage,
  type ResetMessage,
  type SlotResponse,
  type SlotBatches,
  type SubscriptionRequest,
} from '@tidemark/replication';
import { MAX_MISSED_KEEP_ALIVES, type SessionEndpointOptions } from './leader-fetch-session.ts';

export interface FollowerFetchSessionOptions extends SessionEndpointOptions {
  /** Epoch of this broker incarnation. */
  readonly brokerEpoch: BrokerEpoch;
}

/** A followed partition, as a session delivers data to it. */
export interface FetchingReplica {
  /** Handles batches for the position `requested`. Calls `done` once, when they are written or discarded. */
  received(requested: RequestedPosition, response: SlotBatches, done: () => void): void;
  onResponse(
    requested: RequestedPosition,
    response: Exclude<SlotResponse, SlotBatches> & FollowerFetchResponse,
  ): void;
  /** The session was lost: the position must be sent again. */
  requestAgain(): void;
}

export class FollowerFetchSession {
  readonly #options: FollowerFetchSessionOptions;
  readonly #session: FollowerSession<FetchingReplica>;
  readonly #followed = new Set<FetchingReplica>();
  readonly #timer: DeadlineTimer;
  readonly #delays: DelayMeter;
  #isFlushing = false;
  #isClosed = false;

  constructor(options: FollowerFetchSessionOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => this.#due());
    this.#delays = new DelayMeter(options.listening);
    const { windowBytes, keepAliveMs } = options.settings;
    this.#session = new FollowerSession({
      brokerEpoch: options.brokerEpoch,
      windowBytes,
      keepAliveMs,
      timeoutMs: keepAliveMs * MAX_MISSED_KEEP_ALIVES,
      nowMs: this.#now,
    });
  }

  subscribe(replica: FetchingReplica, wanted: SubscriptionRequest): void {
    // The session may have been lost unnoticed while nothing was followed.
    if (this.#followed.size === 0) this.#check();
    this.#followed.add(replica);
    this.#session.subscribe(replica, wanted);
    this.#wake();
  }

  unsubscribe(replica: FetchingReplica): void {
    this.#followed.delete(replica);
    this.#session.unsubscribe(replica);
    this.#wake();
  }

  acknowledged(replica: FetchingReplica, endOffset: Offset): void {
    this.#session.acknowledged(replica, endOffset);
    this.#wake();
  }

  logStartMoved(replica: FetchingReplica, logStartOffset: Offset): void {
    this.#session.logStartMoved(replica, logStartOffset);
    this.#wake();
  }

  /** Called when `bytes` received bytes were appended or discarded. */
  consumed(bytes: number): void {
    this.#session.consumed(bytes);
    this.#wake();
  }

  receive(message: LeaderMessage | ResetMessage): void {
    if (this.#isClosed) return;
    const { responses, lost } = this.#session.receive(message, this.#now);
    for (const { partition: replica, requested, response } of responses) {
      if (response.type === 'batches') {
        const { sizeBytes } = response;
        replica.received(requested, response, () => this.consumed(sizeBytes));
      } else replica.onResponse(requested, response);
    }
    this.#requestAgain(lost);
    this.#wake();
  }

  linkBusy(): void {
    if (this.#followed.size > 0) this.#session.linkBusy(this.#now);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
  }

  #check(): void {
    this.#requestAgain(this.#session.tick(this.#now));
  }

  #requestAgain(lost: readonly FetchingReplica[]): void {
    for (const replica of lost) replica.requestAgain();
  }

  #wake(): void {
    if (this.#isFlushing || this.#isClosed) return;
    if (!this.#session.hasMessage(this.#now)) return;
    this.#isFlushing = true;
    this.#options.clock.setTimer(0, () => {
      this.#isFlushing = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#isClosed) return;
    for (;;) {
      const message = this.#session.takeMessage(this.#now);
      if (message === undefined) break;
      // If the message is lost, the leader detects the gap with the next one.
      this.#options.send(message);
    }
    this.#arm();
  }

  #arm(): void {
    if (this.#followed.size > 0 && !this.#isClosed) this.#timer.setAt(this.#session.nextDeadlineMs);
  }

  #due(): void {
    this.#session.excuse(this.#delays.take(), this.#now);
    if (this.#followed.size > 0) this.#check();
    this.#flush();
  }

  get #now(): number {
    return this.#options.clock.monotonicMs();
  }
}
