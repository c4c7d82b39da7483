// Delivers the records of a share partition in three steps: `read` locks them, `confirm` stores the locks,
// and `send` makes the last checks.
//
// Contract: records that do not reach their member are taken back, and that delivery does not count.

import { invariant, isFailure, totalByteLength, type Failure } from '@tidemark/core';
import type { AcquiredRange } from '@tidemark/queue';
import { acquiredBatchBytes, deliverableBatches, type LogRead } from '@tidemark/replica';
import type { ActiveSlots } from './active-slots.ts';
import type { DeliveryThrottle } from './delivery-throttle.ts';
import type { LeaderState } from './leader-state.ts';
import {
  NOTHING_ACQUIRED,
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
  /** Called when a read runs out of time or quota before it has examined all available records. */
  readonly onInterrupted: () => void;
}

/** Maximum time for which one request searches for deliverable records before other requests get a turn. */
const READ_MS = 100;

export class Deliveries {
  readonly #options: DeliveriesOptions;
  readonly #state: LeaderState;
  readonly #throttle: DeliveryThrottle;
  readonly #slots: ActiveSlots;
  /** Map from each delivery whose locks are not persisted yet to the member that will receive it. */
  readonly #unconfirmed = new Map<AcquiredBatches, string>();

  constructor(options: DeliveriesOptions) {
    this.#options = options;
    this.#state = options.state;
    this.#throttle = options.throttle;
    this.#slots = options.slots;
  }

  /**
   * Whether a delivery may have to wait for rate-limit permits or for slots of `share.max.active.records`.
   */
  get needsGrants(): boolean {
    return this.#throttle.isLimited || this.#options.settings.current.maxActive !== undefined;
  }

  /**
   * Reads the next available records and locks them for the member. Call this only through
   * `LeaderState.serialize`, so that two members do not read the same records.
   */
  async read(member: string, acquireOptions: AcquireOptions): Promise<AcquiredBatches | Failure> {
    const state = this.#state;
    const { clock } = this.#options;
    const records = state.records;
    invariant(records !== undefined, 'the state is loaded');
    const endMs = clock.monotonicMs() + READ_MS;
    let inspected = await state.reader.lookAhead(records, acquireOptions.meter, acquireOptions.maxBytes);
    while (state.ended === undefined) {
      const firstOffset = records.window.nextOffset;
      if (!state.reader.canRead(firstOffset)) return NOTHING_ACQUIRED;
      const wantedCount = acquireOptions.maxRecords * (1 + this.#options.waitingCount());
      const maxCount = state.reader.endOffset - records.startOffset;
      // Obtain concurrency slots before rate-limit permits, because a permit would count against the rate
      // limit while the delivery waits for a slot.
      if (!this.#throttle.isOpen || !this.#slots.admit(Math.min(wantedCount, maxCount)))
        return NOTHING_ACQUIRED;
      if (!this.#throttle.admit(Math.min(wantedCount, this.#slots.freeCount), maxCount))
        return NOTHING_ACQUIRED;
      // If there is no backlog, `lookAhead` has just read the very records to deliver, so its read is reused.
      const isRead = inspected?.firstOffset === firstOffset && !state.hasNewRules;
      const found = isRead ? inspected : await this.#readAt(firstOffset, acquireOptions);
      inspected = undefined;
      // If the records were deleted during the read, retry from the new start offset.
      if (isFailure(found) && records.startOffset > firstOffset) continue;
      if (found === undefined || isFailure(found)) return found ?? NOTHING_ACQUIRED;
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
      // Persist the progress over skipped records, so that the next leader does not inspect them again. No
      // response depends on this write, so it is not awaited.
      if (records.settings.inspection !== undefined) void state.store.stored();
      // Give up only if the read made no progress. Deliverable records may follow control batches or records
      // that the filter skipped.
      if (records.window.nextOffset === firstOffset) return NOTHING_ACQUIRED;
      if (clock.monotonicMs() >= endMs || (acquireOptions.meter?.waitMs ?? 0) > 0) {
        // Tell the fetch that more records may be available, so that it tries again if it has time and quota
        // left.
        this.#options.onInterrupted();
        return NOTHING_ACQUIRED;
      }
    }
    return state.ended;
  }

  /**
   * Waits until the locks of the delivery are persisted, and returns the delivery. Returns no records if the
   * member has left in the meantime.
   */
  async confirm(member: string, delivery: AcquiredBatches): Promise<AcquiredBatches | Failure> {
    if (delivery.acquired.length === 0) return delivery;
    const failed = await this.#state.store.stored();
    if (!this.#unconfirmed.delete(delivery)) return failed ?? NOTHING_ACQUIRED;
    if (failed === undefined) return delivery;
    this.takeBack(member, delivery.acquired);
    return failed;
  }

  /**
   * Makes the last checks before a confirmed delivery goes to the member. Undoes the delivery and returns no
   * records if the group was paused in the meantime, or if the rate-limit permits have expired.
   */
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
    return NOTHING_ACQUIRED;
  }

  /** Unlocks records that never reached the member, without counting a delivery attempt. */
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

  /**
   * Reads and inspects records for a delivery. Returns undefined while they are being downloaded from the
   * object store.
   */
  async #readAt(firstOffset: number, acquireOptions: AcquireOptions): Promise<LogRead | Failure | undefined> {
    const state = this.#state;
    const records = state.records!;
    const outcome = await state.reader.tryRead(records, firstOffset, state.reader.bytesFor(acquireOptions));
    records.logStartMoved(this.#options.partition.log.logStartOffset);
    if (outcome.failure !== undefined || outcome.download !== undefined) return outcome.failure;
    // Refresh the settings to cover this race:
    // 1. The request begins and applies the group's settings.
    // 2. The group gets its first binding.
    // 3. Records are appended, and this read returns them.
    //
    // With the old settings, those records would bypass the binding.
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
