// A FIFO queue of records with deadlines. Deadlines increase along the queue, so a single timer for the first
// record is sufficient.
import type { Clock, Timer } from '@tidemark/core';
import type { RecordHeader } from '@tidemark/record';
import type { FlushGeneration } from './flush-generations.ts';
import type { CancellableCallback } from './producer-batch.ts';

export interface WaitingRecord {
  readonly topic: string;
  readonly partition: number | undefined;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  readonly timestampMs: number;
  readonly callback: CancellableCallback | undefined;
  /** Upper limit for the record's size in a batch. */
  readonly bytes: number;
  /**
   * When the record fails unless it is stored, in monotonic time. Infinity if only the producer's timeouts
   * apply.
   */
  readonly deadlineMs: number;
  /** The cohort that the record joined when it started waiting. */
  readonly cohort: FlushGeneration;
}

interface QueueEntry {
  readonly record: WaitingRecord;
  readonly sinceMs: number;
  readonly deadlineMs: number;
}

export class WaitingRecordQueue {
  readonly #clock: Clock;
  readonly #onExpired: (records: readonly WaitingRecord[]) => void;
  #entries: QueueEntry[] = [];
  #head = 0;
  #bytes = 0;
  #timer: Timer | undefined;

  /** `onExpired` receives expired records in order, after they were removed. */
  constructor(clock: Clock, onExpired: (records: readonly WaitingRecord[]) => void) {
    this.#clock = clock;
    this.#onExpired = onExpired;
  }

  get length(): number {
    return this.#entries.length - this.#head;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * The record waits from `sinceMs` (monotonic time) for up to `waitMs`. `waitMs` must be the same for all
   * records; Infinity disables the limit. A record whose own deadline is earlier than that of a record before
   * it can expire late.
   */
  push(record: WaitingRecord, sinceMs: number, waitMs: number): void {
    this.#entries.push({ record, sinceMs, deadlineMs: Math.min(sinceMs + waitMs, record.deadlineMs) });
    this.#bytes += record.bytes;
    this.#watch();
  }

  peek(): WaitingRecord | undefined {
    return this.#entries[this.#head]?.record;
  }

  /** Removes and returns the newest record. The queue must not be empty. */
  pop(): WaitingRecord {
    const { record } = this.#entries.pop()!;
    this.#bytes -= record.bytes;
    return record;
  }

  shift(): void {
    this.#bytes -= this.peek()?.bytes ?? 0;
    this.#head += 1;
    if (this.#head === this.#entries.length) {
      this.#entries = [];
      this.#head = 0;
    } else if (this.#head >= 1024 && this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Removes and returns records that have been waiting since `sinceMs` or longer. */
  takeSince(sinceMs: number): WaitingRecord[] {
    return this.#takeWhile((entry) => entry.sinceMs <= sinceMs);
  }

  takeAll(): WaitingRecord[] {
    const records = this.#entries.slice(this.#head).map(({ record }) => record);
    this.#entries = [];
    this.#head = 0;
    this.#bytes = 0;
    return records;
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #takeWhile(applies: (entry: QueueEntry) => boolean): WaitingRecord[] {
    const taken: WaitingRecord[] = [];
    for (let entry = this.#entries[this.#head]; entry !== undefined; entry = this.#entries[this.#head]) {
      if (!applies(entry)) break;
      taken.push(entry.record);
      this.shift();
    }
    return taken;
  }

  #watch(): void {
    const first = this.#entries[this.#head];
    if (this.#timer !== undefined || first === undefined || first.deadlineMs === Infinity) return;
    const delayMs = Math.max(0, Math.ceil(first.deadlineMs - this.#clock.monotonicMs()));
    this.#timer = this.#clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      const nowMs = this.#clock.monotonicMs();
      const expired = this.#takeWhile(({ deadlineMs }) => deadlineMs <= nowMs);
      if (expired.length > 0) this.#onExpired(expired);
      this.#watch();
    });
  }
}
