// Flow control for a consumer: decides how many unacknowledged records it may hold (the window). A rebalance
// may wait for these records and a crash redelivers them, so the window holds only about a second of work
// beyond what keeps the consumer busy.
//
// Each acknowledgement yields a latency (the time since the record was sent) and a rate (the records
// acknowledged during that time, divided by the latency). The lowest latency estimates how long a record
// takes when it does not queue behind other records. That estimate includes the network, and the interval of
// a client that acknowledges on a timer.

import type { Room } from './record-feed.ts';

export interface WindowLimits {
  readonly minRecords: number;
  readonly maxRecords: number;
  readonly maxBytes: number;
  readonly processingTimeoutMs: number;
}

/**
 * Only `queued` records fill the window and measure the client's pace. The client has left `overtaken` ones
 * behind (see `PartitionShares`), and need not acknowledge `paused` ones in time.
 */
export type Standing = 'overtaken' | 'paused' | 'queued';

/** Records of one message. `bytes` is their total size. */
export interface SentRecords {
  readonly count: number;
  readonly bytes: number;
  readonly sentMs: number;
  readonly standing: Standing;
  /** The window's `acknowledgedCount` when they were sent. */
  readonly acknowledgedBefore: number;
}

const INITIAL_RECORDS = 10;
const QUEUED_WORK_MS = 1_000;
/**
 * Factor on the lowest measured latency when sizing the window. The headroom lets the window grow if the
 * consumer has idle threads.
 */
const LATENCY_GAIN = 1.5;
/**
 * One acknowledgement can grow the window to at most this multiple of the records that the client held at
 * that moment.
 */
const MAX_GROWTH = 8;
/**
 * When a slow client has this many small messages unacknowledged, the broker holds back further records so
 * that they go out in one larger message.
 */
const MAX_SMALL_MESSAGES = 3;
const SMALL_MESSAGE_BYTES = 32 * 1024;
const SLOW_MS = 50;
/** A probe waits longer than `workMs`, so that the records before it are overdue when it is acknowledged. */
const PROBE_GAIN = 1.25;

export class DeliveryWindow {
  readonly #limits: WindowLimits;
  #size: number;
  /** The size that the last measurement asked for. The window shrinks to it as records leave. */
  #targetSize: number;
  /** The unacknowledged records, and the size of all of them. */
  readonly #counts: Record<Standing, number> = { queued: 0, overtaken: 0, paused: 0 };
  #bytes = 0;
  #acknowledgedCount = 0;
  #minLatencyMs = Infinity;
  #progressMs = 0;
  #reachedMs = -Infinity;
  #lastSentMs = 0;
  /** When records were last sent because there was room for them. */
  #refilledMs = 0;
  /**
   * The send time and size of the latest messages (up to `MAX_SMALL_MESSAGES`) that are newer than every
   * acknowledged record.
   */
  #unanswered: { readonly sentMs: number; bytes: number }[] = [];
  #isSlow = false;
  /**
   * True while the broker is filling the window with records. A refill begins when half of the window is
   * free, and lasts until the window is full.
   */
  #isRefilling = true;

  constructor(limits: WindowLimits) {
    this.#limits = limits;
    this.#size = this.#targetSize = this.initialSize;
  }

  get initialSize(): number {
    return this.#clamp(INITIAL_RECORDS);
  }

  get size(): number {
    return this.#size;
  }

  /** How many milliseconds of work the window should hold. */
  get workMs(): number {
    return QUEUED_WORK_MS + (this.#minLatencyMs === Infinity ? 0 : LATENCY_GAIN * this.#minLatencyMs);
  }

  /** The latest time at which a record was sent that the client has acknowledged. */
  get reachedMs(): number {
    return this.#reachedMs;
  }

  get overtakenCount(): number {
    return this.#counts.overtaken;
  }

  /** How many records the client lacks to have `minRecords` in its queue. */
  get missingCount(): number {
    return this.#limits.minRecords - this.#counts.queued;
  }

  /** What is left of the client's own limits. */
  get free(): Room {
    const { queued, overtaken, paused } = this.#counts;
    const { maxRecords, maxBytes } = this.#limits;
    return { records: maxRecords - queued - overtaken - paused, bytes: maxBytes - this.#bytes };
  }

  get acknowledgedCount(): number {
    return this.#acknowledgedCount;
  }

  /**
   * The time since which the client has held records without acknowledging any, or Infinity if it holds only
   * paused records or none.
   */
  get stalledSinceMs(): number {
    return this.#counts.queued + this.#counts.overtaken === 0 ? Infinity : this.#progressMs;
  }

  /**
   * True if the adaptive window is full although it is smaller than the `maxRecords` that the client asked
   * for.
   */
  get isBelowLimitAndFull(): boolean {
    return this.#counts.queued >= this.#size && this.#size < this.#limits.maxRecords;
  }

  get room(): Room {
    const { records, bytes } = this.free;
    // Do not send records as soon as a little room is free. Many clients have a fixed cost per message, such
    // as a commit, so many small messages would slow them down.
    const isWorthSending = (this.#isRefilling && !this.#hasSmallMessages) || this.missingCount > 0;
    return { records: isWorthSending ? Math.min(records, this.#size - this.#counts.queued) : 0, bytes };
  }

  /**
   * Returns true if the window has had no room for longer than its work should take. The wait doubles with
   * each probe, because the client may only be slow.
   */
  isProbeDue(nowMs: number): boolean {
    const waitMs = PROBE_GAIN * this.workMs + this.#lastSentMs - this.#refilledMs;
    return nowMs >= this.#lastSentMs + waitMs && this.free.records > 0;
  }

  add({ count, bytes, sentMs }: Pick<SentRecords, 'bytes' | 'count' | 'sentMs'>): void {
    if (this.stalledSinceMs === Infinity) this.#progressMs = sentMs;
    if (sentMs > this.#refilledMs && this.room.records > 0) this.#refilledMs = sentMs;
    this.#lastSentMs = sentMs;
    this.#counts.queued += count;
    this.#bytes += bytes;
    if (this.#counts.queued >= this.#size) this.#isRefilling = false;
    const last = this.#unanswered.at(-1);
    if (last?.sentMs === sentMs) last.bytes += bytes;
    else if (this.#unanswered.push({ sentMs, bytes }) > MAX_SMALL_MESSAGES) this.#unanswered.shift();
  }

  /** Frees the room of records that will not be acknowledged. */
  remove({ count, bytes, standing }: SentRecords): void {
    this.#counts[standing] -= count;
    this.#bytes -= bytes;
    if (standing !== 'queued') return;
    this.#size = this.#clamp(Math.max(this.#size - count, this.#targetSize));
    this.#isRefilling ||= this.#counts.queued <= this.#size / 2;
  }

  move(count: number, from: Standing, to: Standing): void {
    this.#counts[from] -= count;
    this.#counts[to] += count;
    this.#isRefilling ||= this.#counts.queued <= this.#size / 2;
  }

  /** Call this before paused records get another standing, because their pause was no stall. */
  beforeUnpause(nowMs: number): void {
    if (this.stalledSinceMs === Infinity) this.#progressMs = nowMs;
  }

  /**
   * Frees the room of records that the client acknowledged together, and resizes the window from their
   * latency.
   */
  acknowledge(finished: readonly SentRecords[], nowMs: number): void {
    const held = this.#counts.queued;
    const isFirst = this.#acknowledgedCount === 0;
    for (const { count, bytes, standing, sentMs } of finished) {
      if (count === 0) continue;
      this.#counts[standing] -= count;
      this.#bytes -= bytes;
      this.#acknowledgedCount += count;
      this.#reachedMs = Math.max(this.#reachedMs, sentMs);
      this.#progressMs = nowMs;
    }
    const records = finished.filter(({ count, standing }) => count > 0 && standing === 'queued');
    if (records.length === 0) return;
    const oldest = records.reduce((one, other) => (other.sentMs < one.sentMs ? other : one));
    const finishedCount = held - this.#counts.queued;

    const latencyMs = Math.max(1, nowMs - oldest.sentMs);
    this.#isSlow = latencyMs > SLOW_MS;
    this.#unanswered = this.#unanswered.filter(({ sentMs }) => sentMs > records.at(-1)!.sentMs);
    const count = this.#acknowledgedCount - oldest.acknowledgedBefore;
    const rate = count / latencyMs;
    // Ignore the measurement if the client was idle. A client that acknowledges on a timer may have received
    // these records just before the timer fired, so the latency would understate its interval. A latency
    // below `QUEUED_WORK_MS` is used anyway: if it is wrong, the window shrinks to its minimum, where the
    // latency is measured anew.
    const wasIdle = latencyMs > QUEUED_WORK_MS && this.#counts.queued === 0 && (isFirst || held < this.#size);
    if (!wasIdle) this.#measure(latencyMs, count);
    const wanted = wasIdle ? this.#size : rate * this.workMs;
    // Cap the window at what the client can process in half of its timeout, because it may only acknowledge
    // after finishing the whole window.
    const safe = (rate * this.#limits.processingTimeoutMs) / 2;
    const largest = Math.max(this.#size, MAX_GROWTH * held);
    this.#targetSize = Math.floor(Math.min(wanted, safe, largest));
    this.#size = this.#clamp(Math.max(this.#size - finishedCount, this.#targetSize));
    this.#isRefilling = this.#counts.queued <= this.#size / 2;
  }

  get #hasSmallMessages(): boolean {
    if (!this.#isSlow || this.#counts.queued < INITIAL_RECORDS) return false;
    return this.#unanswered.filter(({ bytes }) => bytes < SMALL_MESSAGE_BYTES).length === MAX_SMALL_MESSAGES;
  }

  /**
   * Updates the estimate of the lowest latency. `count` is the number of records that were acknowledged
   * within `latencyMs`.
   */
  #measure(latencyMs: number, count: number): void {
    // In the smallest window, records hardly queue at the client, so the measured latency is accurate. Let it
    // replace the stored minimum, which may date from a time when processing was faster.
    const isSmallest = Math.max(this.#size, count) <= this.#limits.minRecords;
    this.#minLatencyMs = isSmallest ? latencyMs : Math.min(this.#minLatencyMs, latencyMs);
  }

  #clamp(size: number): number {
    return Math.max(this.#limits.minRecords, Math.min(this.#limits.maxRecords, size));
  }
}
