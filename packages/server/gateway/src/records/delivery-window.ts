// Flow control for a consumer: decides how many unacknowledged records it may hold (the window). A rebalance
// has to wait for these records and a crash redelivers them, so the window holds only about a second of work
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

/** Records of one message. `bytes` is their total size. */
export interface SentRecords {
  readonly count: number;
  readonly bytes: number;
  readonly sentMs: number;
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

export class DeliveryWindow {
  readonly #limits: WindowLimits;
  #size: number;
  #records = 0;
  #bytes = 0;
  #acknowledgedCount = 0;
  #minLatencyMs = Infinity;
  #progressMs = 0;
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
    this.#size = this.#clamp(INITIAL_RECORDS);
  }

  get acknowledgedCount(): number {
    return this.#acknowledgedCount;
  }

  /**
   * The time since which the client has held records without acknowledging any, or Infinity if it holds no
   * records.
   */
  get stalledSinceMs(): number {
    return this.#records === 0 ? Infinity : this.#progressMs;
  }

  /**
   * True if the adaptive window is full although it is smaller than the `maxRecords` that the client asked
   * for.
   */
  get isBelowLimitAndFull(): boolean {
    return this.#records >= this.#size && this.#size < this.#limits.maxRecords;
  }

  get room(): Room {
    const free = this.#size - this.#records;
    // Do not send records as soon as a little room is free. Many clients have a fixed cost per message, such
    // as a commit, so many small messages would slow them down.
    const isWorthSending =
      (this.#isRefilling && !this.#hasSmallMessages) || this.#records < this.#limits.minRecords;
    return { records: isWorthSending ? free : 0, bytes: this.#limits.maxBytes - this.#bytes };
  }

  add({ count, bytes, sentMs }: Omit<SentRecords, 'acknowledgedBefore'>): void {
    if (this.#records === 0) this.#progressMs = sentMs;
    this.#records += count;
    this.#bytes += bytes;
    if (this.#records >= this.#size) this.#isRefilling = false;
    const last = this.#unanswered.at(-1);
    if (last?.sentMs === sentMs) last.bytes += bytes;
    else if (this.#unanswered.push({ sentMs, bytes }) > MAX_SMALL_MESSAGES) this.#unanswered.shift();
  }

  /** Frees the room of records that will not be acknowledged. */
  remove({ count, bytes }: SentRecords): void {
    this.#records -= count;
    this.#bytes -= bytes;
  }

  /**
   * Frees the room of records that the client acknowledged together, and resizes the window from their
   * latency.
   */
  acknowledge(finished: readonly SentRecords[], nowMs: number): void {
    const records = finished.filter(({ count }) => count > 0);
    if (records.length === 0) return;
    const held = this.#records;
    const isFirst = this.#acknowledgedCount === 0;
    const oldest = records.reduce((one, other) => (other.sentMs < one.sentMs ? other : one));
    for (const record of records) this.remove(record);
    const finishedCount = held - this.#records;
    this.#acknowledgedCount += finishedCount;
    this.#progressMs = nowMs;

    const latencyMs = Math.max(1, nowMs - oldest.sentMs);
    this.#isSlow = latencyMs > SLOW_MS;
    this.#unanswered = this.#unanswered.filter(({ sentMs }) => sentMs > records.at(-1)!.sentMs);
    const count = this.#acknowledgedCount - oldest.acknowledgedBefore;
    const rate = count / latencyMs;
    // Ignore the measurement if the client was idle. A client that acknowledges on a timer may have received
    // these records just before the timer fired, so the latency would understate its interval. A latency
    // below `QUEUED_WORK_MS` is used anyway: if it is wrong, the window shrinks to its minimum, where the
    // latency is measured anew.
    const wasIdle = latencyMs > QUEUED_WORK_MS && this.#records === 0 && (isFirst || held < this.#size);
    const wanted = wasIdle ? this.#size : rate * this.#workMs(latencyMs, count);
    // Cap the window at what the client can process in half of its timeout, because it may only acknowledge
    // after finishing the whole window.
    const safe = (rate * this.#limits.processingTimeoutMs) / 2;
    const largest = Math.max(this.#size, MAX_GROWTH * held);
    this.#size = this.#clamp(
      Math.max(this.#size - finishedCount, Math.floor(Math.min(wanted, safe, largest))),
    );
    this.#isRefilling = this.#records <= this.#size / 2;
  }

  get #hasSmallMessages(): boolean {
    if (!this.#isSlow || this.#records < INITIAL_RECORDS) return false;
    return this.#unanswered.filter(({ bytes }) => bytes < SMALL_MESSAGE_BYTES).length === MAX_SMALL_MESSAGES;
  }

  /**
   * Updates the estimate of the lowest latency, and returns how many milliseconds of work the window should
   * hold. `count` is the number of records that were acknowledged within `latencyMs`.
   */
  #workMs(latencyMs: number, count: number): number {
    // In the smallest window, records hardly queue at the client, so the measured latency is accurate. Let it
    // replace the stored minimum, which may date from a time when processing was faster.
    const isSmallest = Math.max(this.#size, count) <= this.#limits.minRecords;
    this.#minLatencyMs = isSmallest ? latencyMs : Math.min(this.#minLatencyMs, latencyMs);
    return LATENCY_GAIN * this.#minLatencyMs + QUEUED_WORK_MS;
  }

  #clamp(size: number): number {
    return Math.max(this.#limits.minRecords, Math.min(this.#limits.maxRecords, size));
  }
}
