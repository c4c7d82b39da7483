// Tracks the requests of one caller incarnation on the server: which have arrived, and how long they were in
// transit. Contract: `admit` returns true at most once per sequence number, despite duplicates and
// reordering. Memory is bounded by 2 * `REORDER_WINDOW` numbers.

/** A request that arrives after this many later ones of its caller is treated as a duplicate. */
export const REORDER_WINDOW = 4096;
/** Once a request has arrived that skips this many sequence numbers, no earlier request is admitted. */
export const SUPERSEDING_GAP = 2 * REORDER_WINDOW;
/** Upper bound of the drift between two monotonic clocks. NTP slews by at most half of it. */
const MAX_DRIFT = 0.001;

export class PeerRequestWindow {
  /** All sequence numbers up to this one have arrived, or are too old to be accepted. */
  #floor = 0;
  #highest = 0;
  readonly #above = new Set<number>();
  /**
   * The smallest difference between arrival time here and send time at the caller, and when it was measured.
   */
  #fastest: { readonly differenceMs: number; readonly atMs: number } | undefined;

  /** Whether this request arrives for the first time. */
  admit(sequence: number): boolean {
    if (sequence <= this.#floor || this.#above.has(sequence)) return false;
    this.#above.add(sequence);
    this.#highest = Math.max(this.#highest, sequence);
    // Old sequence numbers are discarded only when the tracked range exceeds twice the window. That amortizes
    // the cost of the scan over `REORDER_WINDOW` requests.
    if (this.#highest - this.#floor > 2 * REORDER_WINDOW) this.#discardBelow(this.#highest - REORDER_WINDOW);
    while (this.#above.delete(this.#floor + 1)) this.#floor += 1;
    return true;
  }

  /**
   * Lower bound of how much longer this request was in transit than the fastest one, in ms. The clock offset
   * is unknown, but the smallest observed difference limits it. That limit is relaxed over time: otherwise
   * clock drift would eventually make every request look late.
   */
  lateMs(sentAtMs: number, nowMs: number): number {
    const differenceMs = nowMs - sentAtMs;
    const fastest = this.#fastest;
    const expectedMs =
      fastest === undefined ? differenceMs : fastest.differenceMs + (nowMs - fastest.atMs) * MAX_DRIFT;
    if (differenceMs > expectedMs) return differenceMs - expectedMs;
    this.#fastest = { differenceMs, atMs: nowMs };
    return 0;
  }

  #discardBelow(floor: number): void {
    for (const sequence of this.#above) if (sequence <= floor) this.#above.delete(sequence);
    this.#floor = floor;
  }
}
