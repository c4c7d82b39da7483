// Keeps a leader from removing records because of events after a cut, until it has copied its log.
//
// For example, a job is unfinished at the cut, then finishes, and retention removes it. The backup would have
// the job as unfinished, but lack its record. Records that only expire by age or size are not held.

import { sleep } from '@tidemark/async';
import type { Clock, Offset, OffsetSet } from '@tidemark/core';
import type { Partition, RecordRemovalKind, RetentionFloors, RetentionHolder } from '@tidemark/replica';

/** A hold ends if the broker that takes the backup does not ask for the copy for this time. */
const LEASE_MS = 60_000;
/** A client waits for DeleteRecords, so a slow store may delay it only briefly. */
const MAX_DELETE_DELAY_MS = 15_000;
const POLL_MS = 50;

export interface CopyHold {
  readonly leaderEpoch: number;
  readonly highWatermark: number;
  readonly compactionFloor: number;
  readonly retentionFloor: number;
  /** The offsets from `retentionFloor` on that were needed at the cut. Undefined if there is no floor. */
  readonly needed: OffsetSet | undefined;
  /** Monotonic. */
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

  /** Call this at the moment of a cut. It replaces the hold of an earlier cut. */
  hold(partition: Partition): void {
    const { leaderEpoch, highWatermark, lastStableOffset } = partition;
    this.#holds.delete(partition);
    const floor = this.#floors.of(partition, 'retention');
    this.#holds.set(partition, {
      leaderEpoch,
      highWatermark,
      // A restore rolls back open transactions, so their records must not replace earlier ones either.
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
   * An application commits an offset after the cut, and deletes the records below it. A restore brings back the
   * earlier offset, so the copy needs these records. If it is too slow, it fails, and a new cut follows.
   * That cut is after the request, and so has the new offset. Its hold is therefore not awaited.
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
