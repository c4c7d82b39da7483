// A hold keeps a leader from removing records between the moment of a backup (the cut) and the end of the
// log's copy. It prevents races like this:
// 1. A job is unfinished at the cut.
// 2. The job finishes, and retention removes its record.
// 3. The log is copied. The backup now lists the job as unfinished, but lacks its record.
//
// Records that simply expire by age or size are not protected.

import { sleep } from '@tidemark/async';
import type { Clock, Offset, OffsetSet } from '@tidemark/core';
import type { Partition, RecordRemovalKind, RetentionFloors, RetentionHolder } from '@tidemark/replica';

/**
 * A hold on a log's records expires if the coordinating broker does not poll for the copy for this long, so
 * that a failed backup does not block retention forever.
 */
const LEASE_MS = 60_000;
/**
 * The longest time that a running copy may delay a DeleteRecords request. The time is short because a client
 * is waiting for the response.
 */
const MAX_DELETE_DELAY_MS = 15_000;
const POLL_MS = 50;

export interface CopyHold {
  readonly leaderEpoch: number;
  readonly highWatermark: number;
  readonly compactionFloor: number;
  readonly retentionFloor: number;
  /**
   * The offsets, from `retentionFloor` on, that retention had to keep at the moment of the backup, such as
   * unfinished jobs. The field is undefined if nothing restricted retention.
   */
  readonly needed: OffsetSet | undefined;
  /** The time, on the monotonic clock, at which the hold expires unless it is renewed. */
  expiryMs: number;
}

export class CopyHolds implements RetentionHolder {
  readonly name = 'a backup that is being written';
  readonly #clock: Clock;
  readonly #floors: RetentionFloors;
  readonly #holds = new WeakMap<Partition, CopyHold>();

  constructor(clock: Clock, floors: RetentionFloors) {
    this.#clock = clock;
    this.#floors = floors;
  }

  /**
   * Pins the partition's current limits for compaction and retention, replacing the hold of any earlier
   * backup. Call this method while commits are frozen for the backup.
   */
  hold(partition: Partition): void {
    const { leaderEpoch, highWatermark, lastStableOffset } = partition;
    this.#holds.delete(partition);
    const floor = this.#floors.of(partition, 'retention');
    this.#holds.set(partition, {
      leaderEpoch,
      highWatermark,
      // Stop compaction at the last stable offset. A restore rolls back the transactions that are open now,
      // so their records must not replace earlier values even if they commit later.
      compactionFloor: Math.min(lastStableOffset, this.#floors.removableEnd(partition, 'compaction')),
      retentionFloor: floor?.offset ?? Infinity,
      needed: floor && this.#floors.needed(partition, 'retention'),
      expiryMs: this.#clock.monotonicMs() + LEASE_MS,
    });
  }

  current(partition: Partition): CopyHold | undefined {
    const hold = this.#holds.get(partition);
    const isValid = hold?.leaderEpoch === partition.leaderEpoch && this.#clock.monotonicMs() < hold.expiryMs;
    return isValid ? hold : undefined;
  }

  renew(partition: Partition): void {
    const hold = this.current(partition);
    if (hold !== undefined) hold.expiryMs = this.#clock.monotonicMs() + LEASE_MS;
  }

  release(partition: Partition, hold: CopyHold | undefined): void {
    if (this.#holds.get(partition) === hold) this.#holds.delete(partition);
  }

  /**
   * Delays a DeleteRecords request until the running copy has finished. The delay prevents this race:
   * 1. A backup records a group's offset.
   * 2. The application commits a higher offset, and deletes the records below it.
   * 3. The log is copied without these records, although the restored group would need them.
   *
   * If the copy takes too long, its hold is released, so the copy fails and the backup starts over. The new
   * attempt includes the higher offset, so the request does not wait for that attempt.
   */
  giveWay(partition: Partition, maxWaitMs: number): Promise<void> | undefined {
    const hold = this.current(partition);
    return hold && this.#releaseWithin(partition, hold, Math.min(maxWaitMs, MAX_DELETE_DELAY_MS));
  }

  async #releaseWithin(partition: Partition, hold: CopyHold, waitMs: number): Promise<void> {
    const endMs = this.#clock.monotonicMs() + waitMs;
    while (this.current(partition) === hold && this.#clock.monotonicMs() < endMs)
      await sleep(this.#clock, POLL_MS);
    this.release(partition, hold);
  }

  needed(partition: Partition, removal: RecordRemovalKind): OffsetSet | undefined {
    return removal === 'retention' ? this.current(partition)?.needed : undefined;
  }

  neededFrom(partition: Partition, _from: Offset, removal: RecordRemovalKind): number {
    const hold = this.current(partition);
    if (hold === undefined) return Infinity;
    switch (removal) {
      case 'compaction':
        return hold.compactionFloor;
      case 'retention':
        return hold.retentionFloor;
      case 'deleteRecords':
      case 'remoteRetention':
        return Infinity;
    }
  }
}
