// Limits a bandwidth, such as that of throttled replicas. Contract: over one second or longer, at most the rate plus one burst passes. Batches
// are not split, so the quota can be exceeded; the excess is waited for afterwards.

/** Unused quota accumulates for at most this time, in ms. */
const BURST_MS = 100;

export class ByteRate {
  #bytesPerSecond = Infinity;
  /** Available bytes; negative after the quota was exceeded. */
  #bytes = 0;
  #atMs = -Infinity;

  /** Infinity disables the limit. */
  setRate(bytesPerSecond: number, nowMs: number): void {
    if (bytesPerSecond === this.#bytesPerSecond) return;
    this.#bytesPerSecond = bytesPerSecond;
    this.#bytes = 0;
    this.#atMs = nowMs;
  }

  get isLimited(): boolean {
    return this.#bytesPerSecond !== Infinity;
  }

  charge(bytes: number, nowMs: number): void {
    if (!this.isLimited) return;
    this.#fill(nowMs);
    this.#bytes -= bytes;
  }

  /** Time until the quota is available again, in ms; 0 if it is available now. */
  waitMs(nowMs: number): number {
    if (!this.isLimited) return 0;
    this.#fill(nowMs);
    return this.#bytes >= 0 ? 0 : Math.ceil((-this.#bytes * 1000) / this.#bytesPerSecond);
  }

  #fill(nowMs: number): void {
    const burst = (this.#bytesPerSecond * BURST_MS) / 1000;
    this.#bytes = Math.min(burst, this.#bytes + ((nowMs - this.#atMs) * this.#bytesPerSecond) / 1000);
    this.#atMs = nowMs;
  }
}
