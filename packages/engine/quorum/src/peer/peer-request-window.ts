// Tracks the requests of one caller incarnation on the server: which have arrived, and how long they were in
// transit. Contract: `admit` returns true at most once per sequence number, despite duplicates and
// reordering. A window takes 1 KiB, because the server keeps those of ended incarnations, too.

/** A request that arrives after this many later ones of its caller is treated as a duplicate. */
export const REORDER_WINDOW = 4096;
/** Once a request has arrived that skips this many sequence numbers, no earlier request is admitted. */
export const SUPERSEDING_GAP = 2 * REORDER_WINDOW;
/** Upper bound of the drift between two monotonic clocks. NTP slews by at most half of it. */
const MAX_DRIFT = 0.001;

const byteOf = (sequence: number): number => (sequence % SUPERSEDING_GAP) >> 3;
const bitOf = (sequence: number): number => 1 << (sequence % 8);

export class PeerRequestWindow {
  /** All sequence numbers up to this one have arrived, or are too old to be accepted. */
  #floor = 0;
  /** A ring with one bit for each of the next `SUPERSEDING_GAP` numbers, which is set if it has arrived. */
  readonly #above = new Uint8Array(SUPERSEDING_GAP / 8);
  /**
   * The smallest difference between arrival time here and send time at the caller, and when it was measured.
   */
  #fastest: { readonly differenceMs: number; readonly atMs: number } | undefined;

  /** Whether this request arrives for the first time. */
  admit(sequence: number): boolean {
    if (sequence - this.#floor > SUPERSEDING_GAP) this.#raiseFloor(sequence - REORDER_WINDOW);
    if (sequence <= this.#floor || this.#hasArrived(sequence)) return false;
    this.#above[byteOf(sequence)]! |= bitOf(sequence);
    while (this.#hasArrived(this.#floor + 1)) this.#raiseFloor(this.#floor + 1);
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

  #hasArrived(sequence: number): boolean {
    return (this.#above[byteOf(sequence)]! & bitOf(sequence)) !== 0;
  }

  #raiseFloor(floor: number): void {
    const last = Math.min(floor, this.#floor + SUPERSEDING_GAP);
    for (let sequence = this.#floor + 1; sequence <= last; sequence++)
      this.#above[byteOf(sequence)]! &= ~bitOf(sequence);
    this.#floor = floor;
  }
}
