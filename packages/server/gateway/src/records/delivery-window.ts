// Decides how many unacknowledged records a consumer may have. A rebalance waits for them, and a crash repeats them,
// so the window holds about a second of work beyond what keeps the consumer busy.
//
// Each acknowledgement gives a rate: the records that were acknowledged while this one was out, over that time. The
// shortest such time is what a record takes without waiting behind others. It includes the network, and the interval
// of a client that acknowledges on a timer.

import type { Room } from './record-feed.ts';

export interface WindowLimits {
  readonly minRecords: number;
  readonly maxRecords: number;
  readonly maxBytes: number;
  readonly processingTimeoutMs: number;
}

export interface SentRecord {
  readonly bytes: number;
  readonly sentMs: number;
  /** The window's `acknowledgedCount` when the record was sent. */
  readonly acknowledgedBefore: number;
}

const INITIAL_RECORDS = 10;
const QUEUED_WORK_MS = 1_000;
/** This margin lets the window of a consumer with idle threads grow. */
const LATENCY_GAIN = 1.5;
/** The window grows to at most this multiple of the records that the client has had at once. */
const MAX_GROWTH = 8;
/** A slow client that has not answered this many small messages gets the next records together. */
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
  /** The last few messages, as far as they were sent after all acknowledged records. */
  #unanswered: { readonly sentMs: number; bytes: number }[] = [];
  #isSlow = false;
  /** A refill begins when half of the window is free, and lasts until it is full. */
  #isRefilling = true;

  constructor(limits: WindowLimits) {
    this.#limits = limits;
    this.#size = this.#clamp(INITIAL_RECORDS);
  }

  get acknowledgedCount(): number {
    return this.#acknowledgedCount;
  }

  /** Since when the client has had records without acknowledging one. It is Infinity while the client has none. */
  get stalledSinceMs(): number {
    return this.#records === 0 ? Infinity : this.#progressMs;
  }

  /** True if the client gets no more records, although its `maxRecords` would allow them. */
  get isBelowLimitAndFull(): boolean {
    return this.#records >= this.#size && this.#size < this.#limits.maxRecords;
  }

  get room(): Room {
    const free = this.#size - this.#records;
    // Many clients pay for each message, for example with a commit, so a window must not crumble into small ones.
    const isWorthSending =
      (this.#isRefilling && !this.#hasSmallMessages) || this.#records < this.#limits.minRecords;
    return { records: isWorthSending ? free : 0, bytes: this.#limits.maxBytes - this.#bytes };
  }

  add({ bytes, sentMs }: SentRecord): void {
    if (this.#records === 0) this.#progressMs = sentMs;
    this.#records += 1;
    this.#bytes += bytes;
    if (this.#records >= this.#size) this.#isRefilling = false;
    const last = this.#unanswered.at(-1);
    if (last?.sentMs === sentMs) last.bytes += bytes;
    else if (this.#unanswered.push({ sentMs, bytes }) > MAX_SMALL_MESSAGES) this.#unanswered.shift();
  }

  /** Frees the room of a record that will not be acknowledged. */
  remove({ bytes }: SentRecord): void {
    this.#records -= 1;
    this.#bytes -= bytes;
  }

  /** `records` were acknowledged together. */
  acknowledge(records: readonly SentRecord[], nowMs: number): void {
    if (records.length === 0) return;
    const held = this.#records;
    const isFirst = this.#acknowledgedCount === 0;
    const oldest = records.reduce((one, other) => (other.sentMs < one.sentMs ? other : one));
    for (const record of records) this.remove(record);
    this.#acknowledgedCount += records.length;
    this.#progressMs = nowMs;

    const latencyMs = Math.max(1, nowMs - oldest.sentMs);
    this.#isSlow = latencyMs > SLOW_MS;
    this.#unanswered = this.#unanswered.filter(({ sentMs }) => sentMs > records.at(-1)!.sentMs);
    const count = this.#acknowledgedCount - oldest.acknowledgedBefore;
    const rate = count / latencyMs;
    // Records that reach an idle client may arrive just before its timer, so their latency is too short. A very
    // short one corrects itself, because it leads to the smallest window.
    const wasIdle = latencyMs > QUEUED_WORK_MS && this.#records === 0 && (isFirst || held < this.#size);
    const wanted = wasIdle ? this.#size : rate * this.#workMs(latencyMs, count);
    // A client that acknowledges a whole window at once must finish it well within its timeout.
    const safe = (rate * this.#limits.processingTimeoutMs) / 2;
    const largest = Math.max(this.#size, MAX_GROWTH * held);
    this.#size = this.#clamp(
      Math.max(this.#size - records.length, Math.floor(Math.min(wanted, safe, largest))),
    );
    this.#isRefilling = this.#records <= this.#size / 2;
  }

  get #hasSmallMessages(): boolean {
    if (!this.#isSlow || this.#records < INITIAL_RECORDS) return false;
    return this.#unanswered.filter(({ bytes }) => bytes < SMALL_MESSAGE_BYTES).length === MAX_SMALL_MESSAGES;
  }

  /** Returns the time that the window should cover. `count` records were acknowledged within `latencyMs`. */
  #workMs(latencyMs: number, count: number): number {
    // Records hardly wait in the smallest window, so this latency replaces one from a time when they were faster.
    const isSmallest = Math.max(this.#size, count) <= this.#limits.minRecords;
    this.#minLatencyMs = isSmallest ? latencyMs : Math.min(this.#minLatencyMs, latencyMs);
    return LATENCY_GAIN * this.#minLatencyMs + QUEUED_WORK_MS;
  }

  #clamp(size: number): number {
    return Math.max(this.#limits.minRecords, Math.min(this.#limits.maxRecords, size));
  }
}
