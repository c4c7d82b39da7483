// The leader's view of one follower: its position, its lag, and whether it can be in sync.
//
// A follower counts as caught up when it reaches a mark: a log end offset that the leader had at an earlier
// time (rule 5). A new mark is set whenever the follower reaches the old one. Compared with the current log
// end offset, no follower of a busy leader would ever be caught up. Kafka uses the log end offset at the
// previous fetch. Here several batches can be in flight, and an acknowledgement can belong to a batch sent
// several acknowledgements ago, so the mark stays until it is reached. A lag of up to half the limit never
// counts as exceeding it, and a lag above the limit is always detected.

import type { BrokerEpoch, BrokerId } from '@tidemark/core';
import { FollowerPace } from './follower-pace.ts';
import type { BrokerView } from './partition-view.ts';

const UNKNOWN = -1;

export class FollowerProgress {
  readonly id: BrokerId;
  pace = new FollowerPace();
  /** Broker epoch of the last request; -1 before the first one. */
  brokerEpoch = UNKNOWN;
  /** Broker epoch in the metadata; -1 if the broker is not registered. */
  registeredEpoch = UNKNOWN;
  /** Whether the broker is neither fenced nor shutting down, according to the metadata. */
  isActive = false;
  /** Whether its disk is full and the partition goes on without it. See `full-replicas.ts`. */
  isLeftBehind = false;
  /** The offset in the follower's last fetch request, or in a later acknowledgement; -1 if unknown. */
  logEndOffset = UNKNOWN;
  /** The follower has durably replicated everything below this offset; -1 if unknown. */
  acknowledgedOffset = UNKNOWN;
  /** The follower has durably deleted everything below this offset; -1 if unknown. */
  logStartOffset = UNKNOWN;
  /**
   * The `purgeCount` of the leader's log when the follower, in its current broker epoch, began to replicate
   * into an empty log. While the count is unchanged, the follower has missed no tombstone or transaction
   * marker that it needs. -1 if the follower began with existing records.
   */
  copyPurgeCount = UNKNOWN;
  /** Monotonic time at which the follower last had all records of the leader. */
  #caughtUpMs: number;
  #markOffset: number;
  #markMs: number;

  /**
   * A follower that starts in the ISR counts as caught up at `nowMs`, so it gets the full
   * `replica.lag.time.max.ms` to show that it is still in sync.
   */
  constructor(id: BrokerId, isInSync: boolean, leaderEndOffset: number, nowMs: number) {
    this.id = id;
    this.#caughtUpMs = isInSync ? nowMs : -Infinity;
    this.#markOffset = leaderEndOffset;
    this.#markMs = nowMs;
  }

  /** Updates the broker's state from the metadata. */
  registered(broker: BrokerView | undefined): void {
    this.registeredEpoch = broker?.epoch ?? UNKNOWN;
    this.isActive = broker !== undefined && !broker.fenced && !broker.inControlledShutdown;
  }

  /**
   * Whether the last request came from the registered incarnation and the broker is active. Only then can the
   * follower join the ISR (KIP-903).
   */
  get isEligible(): boolean {
    return this.isActive && this.brokerEpoch === this.registeredEpoch;
  }

  /** Called when the leader has accepted the follower's position. */
  onFetch(
    brokerEpoch: BrokerEpoch,
    fetchOffset: number,
    acknowledged: number,
    logStartOffset: number,
    leaderEndOffset: number,
    nowMs: number,
  ): void {
    if (this.brokerEpoch !== UNKNOWN && this.brokerEpoch !== brokerEpoch) {
      // The follower has a new broker epoch, as after a restart, so its earlier progress no longer counts.
      this.#caughtUpMs = -Infinity;
      this.copyPurgeCount = UNKNOWN;
      this.pace = new FollowerPace();
      this.#mark(leaderEndOffset, nowMs);
    }
    this.brokerEpoch = brokerEpoch;
    this.logEndOffset = fetchOffset;
    this.logStartOffset = logStartOffset;
    this.acknowledged(Math.min(acknowledged, fetchOffset), leaderEndOffset, nowMs);
  }

  acknowledged(endOffset: number, leaderEndOffset: number, nowMs: number): void {
    if (this.acknowledgedOffset < this.#markOffset && endOffset >= this.#markOffset)
      this.pace.reachedMark(this.#markMs, this.#caughtUpMs, nowMs);
    this.acknowledgedOffset = endOffset;
    if (endOffset > this.logEndOffset) this.logEndOffset = endOffset;
    if (endOffset >= leaderEndOffset) {
      this.#caughtUpMs = nowMs;
      this.#mark(leaderEndOffset, nowMs);
    } else if (endOffset >= this.#markOffset) {
      this.#caughtUpMs = Math.max(this.#caughtUpMs, this.#markMs);
      this.#mark(leaderEndOffset, nowMs);
    }
  }

  /**
   * Called when the leader appends. A caught-up follower begins to lag now, regardless of how long the leader
   * was idle.
   */
  leaderAppended(previousEndOffset: number, endOffset: number, nowMs: number): void {
    if (this.acknowledgedOffset < previousEndOffset) return;
    this.#caughtUpMs = nowMs;
    this.#mark(endOffset, nowMs);
  }

  /** Monotonic time since when the follower lags; Infinity if it is caught up, -Infinity if it never was. */
  lagsSinceMs(leaderEndOffset: number): number {
    return this.acknowledgedOffset >= leaderEndOffset ? Infinity : this.#caughtUpMs;
  }

  /** Monotonic time since when the follower is on its way to its mark; Infinity if it is caught up. */
  markedMs(leaderEndOffset: number): number {
    return this.acknowledgedOffset >= leaderEndOffset ? Infinity : this.#markMs;
  }

  #mark(offset: number, nowMs: number): void {
    this.#markOffset = offset;
    this.#markMs = nowMs;
  }
}
