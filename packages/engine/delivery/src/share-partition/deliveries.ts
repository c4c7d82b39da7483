// Delivers the records of a share partition in three steps: `read` locks them, `confirm` stores the locks, and `send` makes the last checks.
//
// Contract: records that do not reach their member are taken back, and that delivery does not count.

import { invariant, isFailure, totalByteLength, type Failure } from '@tidemark/core';
import type { AcquiredRange } from '@tidemark/queue';
import { acquiredBatchBytes, deliverableBatches, type LogRead } from '@tidemark/replica';
import type { ActiveSlots } from './active-slots.ts';
import type { DeliveryThrottle } from './delivery-throttle.ts';
import type { LeaderState } from './leader-state.ts';
import {
  NOTHING,
  type AcquiredBatches,
  type AcquireOptions,
  type SharePartitionLeaderOptions,
} from './share-leader-types.ts';

export interface DeliveriesOptions extends Pick<
  SharePartitionLeaderOptions,
  'clock' | 'partition' | 'settings'
> {
  readonly state: LeaderState;
  readonly throttle: DeliveryThrottle;
  readonly slots: ActiveSlots;
  /** The number of members that wait for records. */
  readonly waitingCount: () => number;
  /** A read has ended before it has seen all records. */
  readonly onInterrupted: () => void;
}

/** A request looks for records for this time before others have their turn, in ms. */
const READ_MS = 100;

export class Deliveries {
  readonly #options: DeliveriesOptions;
  readonly #state: LeaderState;
  readonly #throttle: DeliveryThrottle;
  readonly #slots: ActiveSlots;
  /** Deliveries that are not stored yet, with their members. */
  readonly #unconfirmed = new Map<AcquiredBatches, string>();

  constructor(options: DeliveriesOptions) {
    this.#options = options;
    this.#state = options.state;
    this.#throttle = options.throttle;
    this.#slots = options.slots;
  }

  /** Whether a delivery may have to wait for permits or slots. */
  get needsGrants(): boolean {
    return this.#throttle.isLimited || this.#options.settings.current.maxActive !== undefined;
  }

  /** Call this only through `LeaderState.serialize`. */
  async read(member: string, acquireOptions: AcquireOptions): Promise<AcquiredBatches | Failure> {
    const state = this.#state;
    const { clock } = this.#options;
    const records = state.records;
    invariant(records !== undefined, 'the state is loaded');
    const endMs = clock.monotonicMs() + READ_MS;
    let inspected = await state.reader.lookAhead(records, acquireOptions.meter, acquireOptions.maxBytes);
    while (state.ended === undefined) {
      const firstOffset = records.window.nextOffset;
      if (!state.reader.canRead(firstOffset)) return NOTHING;
      const wantedCount = acquireOptions.maxRecords * (1 + this.#options.waitingCount());
      const maxCount = state.reader.endOffset - records.startOffset;
      // Slots come first, because a permit counts against the rate limit while it waits.
      if (!this.#throttle.isOpen || !this.#slots.admit(Math.min(wantedCount, maxCount))) return NOTHING;
      if (!this.#throttle.admit(Math.min(wantedCount, this.#slots.freeCount), maxCount)) return NOTHING;
      // Without a backlog, looking ahead has just read the records to deliver.
      const isRead = inspected?.firstOffset === firstOffset && !state.hasNewRules;
      const found = isRead ? inspected : await this.#readAt(firstOffset, acquireOptions);
      inspected = undefined;
      // The records were deleted while they were read.
      if (isFailure(found) && records.startOffset > firstOffset) continue;
      if (found === undefined || isFailure(found)) return found ?? NOTHING;
      const { batches, endOffset } = found;
      const { maxRecords, isExact, reportsStarts = false, hasOthers = false } = acquireOptions;
      const read = this.#slots.limited({
        firstOffset,
        endOffset,
        batches,
        maxRecords,
        isExact,
        reportsStarts,
        hasOthers,
      });
      const time = state.time;
      const acquired = records.acquire(member, this.#throttle.limited(read), time);
      this.#throttle.acquired(acquired);
      state.setTimer();
      state.deadLetters?.start();
      if (acquired.length > 0) {
        const { parts, offsetCount } = acquiredBatchBytes(batches, acquired);
        invariant(
          parts.length > 0 && acquired.at(-1)!.lastOffset <= batches.at(-1)!.lastOffset,
          'a member locks only records that were read for it',
        );
        state.reader.delivered(found, acquired, maxRecords);
        const sizeBytes = totalByteLength(parts);
        const delivery = { acquired, parts, sizeBytes, offsetCount, lockedAtMs: time.nowMs };
        this.#unconfirmed.set(delivery, member);
        return delivery;
      }
      // The next leader continues here. No response depends on it.
      if (records.settings.inspection !== undefined) void state.store.stored();
      // There may be records behind control batches, or behind records that the filter passed over.
      if (records.window.nextOffset === firstOffset) return NOTHING;
      if (clock.monotonicMs() >= endMs || (acquireOptions.meter?.waitMs ?? 0) > 0) {
        // The request continues if it has time and quota left.
        this.#options.onInterrupted();
        return NOTHING;
      }
    }
    return state.ended;
  }

  /** Resolves with the delivery when it is stored, or without records if the member has gone meanwhile. */
  async confirm(member: string, delivery: AcquiredBatches): Promise<AcquiredBatches | Failure> {
    if (delivery.acquired.length === 0) return delivery;
    const failed = await this.#state.store.stored();
    if (!this.#unconfirmed.delete(delivery)) return failed ?? NOTHING;
    if (failed === undefined) return delivery;
    this.takeBack(member, delivery.acquired);
    return failed;
  }

  /** The last step of a confirmed delivery. Takes it back if the group was paused meanwhile, or its permits are too old. */
  send(
    member: string,
    delivery: AcquiredBatches,
    { reportsStarts, worker }: AcquireOptions,
  ): AcquiredBatches {
    if (delivery.acquired.length === 0) return delivery;
    if (this.#throttle.send(delivery.acquired, reportsStarts === true)) {
      this.#state.store.journal?.running.delivered(delivery, member, worker);
      return delivery;
    }
    this.takeBack(member, delivery.acquired);
    return NOTHING;
  }

  /** The member has not received these records. */
  takeBack(member: string, acquired: readonly AcquiredRange[]): void {
    this.#state.records?.takeBack(member, acquired);
    this.#throttle.takenBack(acquired);
    this.#state.unlocked();
  }

  /** Takes back the deliveries to a member that are still being stored. */
  memberGone(member: string): void {
    for (const [delivery, receiver] of this.#unconfirmed) {
      if (receiver !== member) continue;
      this.#unconfirmed.delete(delivery);
      this.#state.records!.takeBack(member, delivery.acquired);
      this.#throttle.takenBack(delivery.acquired);
    }
  }

  /** Reads and inspects records for a delivery. Undefined while they are being downloaded. */
  async #readAt(firstOffset: number, acquireOptions: AcquireOptions): Promise<LogRead | Failure | undefined> {
    const state = this.#state;
    const records = state.records!;
    const outcome = await state.reader.tryRead(records, firstOffset, state.reader.bytesFor(acquireOptions));
    records.logStartMoved(this.#options.partition.log.logStartOffset);
    if (outcome.failure !== undefined || outcome.download !== undefined) return outcome.failure;
    // The group may have got its first binding since the request began, before these records were written.
    if (state.hasNewRules) state.applySettings();
    const batches = deliverableBatches(
      outcome,
      acquireOptions.withMarkers && state.groupSettings.rules === undefined && !this.needsGrants,
    );
    const read = { firstOffset, endOffset: outcome.nextOffset, batches };
    await state.reader.inspect(records, read, acquireOptions.meter);
    return read;
  }
}
