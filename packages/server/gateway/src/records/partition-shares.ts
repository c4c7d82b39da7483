// Divides a consumer's window among its partitions, so that a stuck or slow one does not stop the others.
// The client says nothing about its threads, so the broker learns from the order of its acknowledgements.
//
// 1. Records that the client has left behind for later ones are overtaken. They leave the window, and a
//    partition with many of them gets no more.
// 2. A window that is full of stuck records would never show that. So it is probed with one record each of
//    some partitions of which the client holds none.
// 3. The client's own limits cover overtaken records too, so each partition leaves a part of them free.
// 4. One large record can still use up the limit in bytes. If its partition is stuck, the others get their
//    part on top. That applies to one partition at a time, so the client's memory stays bounded.

import type { DeliveryLedger } from './delivery-ledger.ts';
import type { WindowLimits } from './delivery-window.ts';
import type { OpenDeliveries } from './open-deliveries.ts';
import { ANY_ROOM, NO_ROOM, type Room } from './record-feed.ts';

/** Sending stops at this many uncommitted records, as a multiple of `max_unacknowledged`. */
const MAX_UNCOMMITTED = 2;
/** The search for overtaken records visits all runs, so it is not repeated for each acknowledgement. */
const SEARCH_INTERVAL_MS = 200;
/** A probe tries this many partitions. Several are often stuck together, but a slow client gets them all. */
const PROBED_PARTITIONS = 10;
const PROBE_ROOM: Room = { records: 1, bytes: Infinity };

/**
 * A partition that holds less than what is free may grow to twice what then remains. The distance between
 * these two bounds keeps messages large.
 */
const growth = (held: number, free: number): number => (held < free ? Math.ceil((2 * free - held) / 3) : 0);

export class PartitionShares {
  readonly #deliveries: OpenDeliveries;
  readonly #limits: WindowLimits;
  #searchedMs = -Infinity;
  #overtakenBeforeMs = -Infinity;
  /** The window's counts when the current probe began. */
  #probe: { readonly freeRecords: number; readonly acknowledgedCount: number } | undefined;
  /** These describe the message for which `room` was last called. */
  #isProbe = false;
  #uncommittedRoom = 0;
  #freeBytes = 0;
  /** The stuck partition whose bytes beyond its share do not count. */
  #overdrawn: DeliveryLedger | undefined;

  constructor(deliveries: OpenDeliveries, limits: WindowLimits) {
    this.#deliveries = deliveries;
    this.#limits = limits;
  }

  /** Takes the overtaken records out of the window. Returns true if it has found new ones. */
  update(nowMs: number): boolean {
    const { window } = this.#deliveries;
    const beforeMs = Math.min(window.reachedMs, nowMs - window.workMs);
    if (beforeMs <= this.#overtakenBeforeMs || nowMs < this.#searchedMs + SEARCH_INTERVAL_MS) return false;
    this.#searchedMs = nowMs;
    this.#overtakenBeforeMs = beforeMs;
    const { overtakenCount } = window;
    for (const ledger of this.#deliveries.ledgers)
      for (const run of ledger.runs)
        if (run.standing === 'queued' && run.sentMs < beforeMs) ledger.move(run, 'overtaken', window);
    return window.overtakenCount > overtakenCount;
  }

  /** Returns the room for the next message. */
  room(nowMs: number): Room {
    this.update(nowMs);
    const { window, totals, partitionCount } = this.#deliveries;
    const { records, bytes } = window.room;
    this.#uncommittedRoom = MAX_UNCOMMITTED * this.#limits.maxRecords - totals.count;
    this.#isProbe = records <= 0 && partitionCount > 1;
    if (!this.#isProbe) this.#probe = undefined;
    const wanted = this.#isProbe ? this.#probeRecords(nowMs) : records;
    this.#overdrawn = bytes > 0 ? undefined : this.#findOverdrawn(nowMs);
    this.#freeBytes = bytes + (this.#overdrawn === undefined ? 0 : this.#excessBytes(this.#overdrawn));
    return { records: Math.min(wanted, this.#uncommittedRoom), bytes: this.#freeBytes };
  }

  /** Returns true if the client is not expected to finish the records of this partition soon. */
  isStuck({ isPaused, openSinceMs }: DeliveryLedger, nowMs: number): boolean {
    return isPaused || nowMs >= openSinceMs + this.#deliveries.window.workMs;
  }

  /** Returns the part of that room which a partition may use, after the message has `taken` some. */
  roomOf(ledger: DeliveryLedger, taken: Room): Room {
    if (ledger === this.#overdrawn) return NO_ROOM;
    if (this.#isProbe) return ledger.openCount === 0 ? PROBE_ROOM : NO_ROOM;
    const { records, bytes } = this.#shareOfLimits(ledger, taken);
    return { records: Math.min(records, this.#shareOfWindow(ledger)), bytes };
  }

  /** A probe can take several messages, because not all partitions are fetched at once. */
  #probeRecords(nowMs: number): number {
    const { window } = this.#deliveries;
    const { free, acknowledgedCount } = window;
    if (window.isProbeDue(nowMs)) this.#probe = { freeRecords: free.records, acknowledgedCount };
    if (this.#probe?.acknowledgedCount !== acknowledgedCount) return 0;
    return Math.min(free.records, PROBED_PARTITIONS - (this.#probe.freeRecords - free.records));
  }

  #findOverdrawn(nowMs: number): DeliveryLedger | undefined {
    return this.#deliveries.ledgers.find((each) => this.#excessBytes(each) > 0 && this.isStuck(each, nowMs));
  }

  #excessBytes({ openBytes }: DeliveryLedger): number {
    return openBytes - growth(0, this.#limits.maxBytes);
  }

  #shareOfWindow(ledger: DeliveryLedger): number {
    const { window, partitionCount } = this.#deliveries;
    const { openCount, overtakenCount } = ledger;
    if (overtakenCount === 0) return Infinity;
    if (!ledger.isOutOfOrder) return Math.max(0, window.initialSize - openCount);
    // Several threads work on this partition, so a few slow records must not stop it.
    return overtakenCount < Math.max(window.initialSize, window.size / (2 * partitionCount)) ? Infinity : 0;
  }

  #shareOfLimits(ledger: DeliveryLedger, taken: Room): Room {
    const { window, partitionCount } = this.#deliveries;
    const { count, openCount, openBytes } = ledger;
    if (partitionCount === 1) return ANY_ROOM;
    // Acknowledged records stay in the ledger behind an open one.
    if (!ledger.isDue && count - openCount >= this.#uncommittedRoom) return NO_ROOM;
    const bytes = growth(openBytes, this.#freeBytes - taken.bytes);
    const records = bytes === 0 ? 0 : growth(openCount, window.free.records - taken.records);
    // A client may wait for `min_unacknowledged` records, and only this partition may have them.
    const missing = window.missingCount - taken.records;
    if (missing > records && ledger.openSinceMs >= window.reachedMs)
      return { records: missing, bytes: Infinity };
    return { records, bytes };
  }
}
