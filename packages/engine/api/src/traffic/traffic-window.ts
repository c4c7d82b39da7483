// Counts bytes and records in a sliding window of 10 s slots. The oldest slot is overwritten. Counting
// allocates no memory.

/** Average rates over about the last minute. "In" is produced by clients, "out" is fetched by them. */
export interface TrafficRates {
  readonly bytesInPerSecond: number;
  readonly recordsInPerSecond: number;
  readonly bytesOutPerSecond: number;
  readonly recordsOutPerSecond: number;
}

const SLOT_MS = 10_000;
/** Six complete slots and the current one. */
const SLOTS = 7;
/** Bytes in, records in, bytes out, records out. */
const FIELDS = 4;
/** Minimum averaging period, in ms. Without it, a node that has just started would report very high rates. */
const MIN_SPAN_MS = 1000;

export class TrafficWindow {
  readonly #counts = new Float64Array(SLOTS * FIELDS);
  /** Number of the current slot, counted from the start of the monotonic clock. */
  #slot = 0;

  /** `nowMs` is on the monotonic clock, here and below. */
  addIn(bytes: number, records: number, nowMs: number): void {
    const at = this.#advance(nowMs);
    this.#counts[at]! += bytes;
    this.#counts[at + 1]! += records;
  }

  addOut(bytes: number, records: number, nowMs: number): void {
    const at = this.#advance(nowMs);
    this.#counts[at + 2]! += bytes;
    this.#counts[at + 3]! += records;
  }

  /** Bytes in both directions. */
  bytes(nowMs: number): number {
    this.#advance(nowMs);
    return this.#sum(0) + this.#sum(2);
  }

  /**
   * `sinceMs` is the start of the measurement. All windows of a node use the same period, so that their rates
   * are comparable.
   */
  rates(sinceMs: number, nowMs: number): TrafficRates {
    this.#advance(nowMs);
    const oldestMs = Math.max(sinceMs, (this.#slot - SLOTS + 1) * SLOT_MS);
    const seconds = Math.max(MIN_SPAN_MS, nowMs - oldestMs) / 1000;
    return {
      bytesInPerSecond: this.#sum(0) / seconds,
      recordsInPerSecond: this.#sum(1) / seconds,
      bytesOutPerSecond: this.#sum(2) / seconds,
      recordsOutPerSecond: this.#sum(3) / seconds,
    };
  }

  #sum(field: number): number {
    let sum = 0;
    for (let at = field; at < this.#counts.length; at += FIELDS) sum += this.#counts[at]!;
    return sum;
  }

  /**
   * Clears the slots that have started since the last call. Returns the position of the current slot's
   * counters.
   */
  #advance(nowMs: number): number {
    const slot = Math.floor(nowMs / SLOT_MS);
    for (let next = Math.max(this.#slot + 1, slot - SLOTS + 1); next <= slot; next++) {
      const at = (next % SLOTS) * FIELDS;
      this.#counts.fill(0, at, at + FIELDS);
    }
    if (slot > this.#slot) this.#slot = slot;
    return (this.#slot % SLOTS) * FIELDS;
  }
}
