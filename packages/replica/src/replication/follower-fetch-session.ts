// The follower's side of the fetch session with one leader broker: sends positions and acknowledgements, and passes responses to the
// replicas. Contract: all events of one event loop turn share a message. Nothing is sent while no partition is followed.

import { type BrokerEpoch, DeadlineTimer, type Offset } from '@tidemark/core';
import {
  FollowerSession,
  type AskedPosition,
  type FetchAnswer,
  type LeaderMessage,
  type ResetMessage,
  type SlotAnswer,
  type SlotBatches,
  type WantedSubscription,
} from '@tidemark/replication';
import { SILENT_KEEP_ALIVES, type EndOptions } from './leader-fetch-session.ts';

export interface FollowerFetchSessionOptions extends EndOptions {
  /** Epoch of this broker incarnation. */
  readonly brokerEpoch: BrokerEpoch;
}

/** A followed partition, as a session delivers data to it. */
export interface FetchingReplica {
  /** Handles batches for the position `asked`. Calls `done` once, when they are written or discarded. */
  received(asked: AskedPosition, answer: SlotBatches, done: () => void): void;
  answered(asked: AskedPosition, answer: Exclude<SlotAnswer, SlotBatches> & FetchAnswer): void;
  /** The session was lost: the position must be sent again. */
  askAgain(): void;
}

export class FollowerFetchSession {
  readonly #options: FollowerFetchSessionOptions;
  readonly #session: FollowerSession<FetchingReplica>;
  readonly #followed = new Set<FetchingReplica>();
  readonly #timer: DeadlineTimer;
  #isFlushing = false;
  #isClosed = false;

  constructor(options: FollowerFetchSessionOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer(options.clock, () => this.#due());
    const { windowBytes, keepAliveMs } = options.settings;
    this.#session = new FollowerSession({
      brokerEpoch: options.brokerEpoch,
      windowBytes,
      keepAliveMs,
      timeoutMs: keepAliveMs * SILENT_KEEP_ALIVES,
      nowMs: this.#now,
    });
  }

  subscribe(replica: FetchingReplica, wanted: WantedSubscription): void {
    // The session may have been lost unnoticed while nothing was followed.
    if (this.#followed.size === 0) this.#look();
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
    const { answers, lost } = this.#session.receive(message, this.#now);
    for (const { partition: replica, asked, answer } of answers) {
      if (answer.type === 'batches') {
        const { sizeBytes } = answer;
        replica.received(asked, answer, () => this.consumed(sizeBytes));
      } else replica.answered(asked, answer);
    }
    this.#askAgain(lost);
    this.#wake();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.cancel();
  }

  #look(): void {
    this.#askAgain(this.#session.tick(this.#now));
  }

  #askAgain(lost: readonly FetchingReplica[]): void {
    for (const replica of lost) replica.askAgain();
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
    if (this.#followed.size > 0) this.#look();
    this.#flush();
  }

  get #now(): number {
    return this.#options.clock.monotonicMs();
  }
}
