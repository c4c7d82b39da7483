// Limits the bytes that a transfer has in flight, so that it fills its link without building a long queue.
// TCP alone accepts megabytes, and on a slow link every later message of the connection would wait seconds
// behind them.
//
// The window approaches what the link carries in one round trip plus `queueMs`.

export const MIN_LINK_WINDOW_BYTES = 16 * 1024;
/**
 * The window grows by at most this multiple of the confirmed bytes, because some links are fast only in
 * bursts.
 */
const GROWTH = 2;
/** After this time without bytes in flight, the link may have changed, so it is measured again. */
const IDLE_MS = 1_000;

interface Flight {
  readonly position: number;
  readonly bytes: number;
  /** All bytes that were in flight when this message was sent, including the message. */
  readonly totalBytes: number;
  readonly sentMs: number;
}

export class LinkWindow {
  readonly #queueMs: number;
  readonly #flights: Flight[] = [];
  #flightBytes = 0;
  #limitBytes = MIN_LINK_WINDOW_BYTES;
  /** Estimated round-trip time in ms, excluding the queueing delay that this transfer itself causes. */
  #baseMs = Infinity;
  #confirmedMs = -Infinity;

  constructor(queueMs: number) {
    this.#queueMs = queueMs;
  }

  get flightBytes(): number {
    return this.#flightBytes;
  }

  get flightCount(): number {
    return this.#flights.length;
  }

  limitBytes(nowMs: number): number {
    const isIdle = this.#flights.length === 0 && nowMs - this.#confirmedMs > IDLE_MS;
    return isIdle ? MIN_LINK_WINDOW_BYTES : this.#limitBytes;
  }

  /** `position` is an increasing number with which the receiver confirms these bytes and all earlier ones. */
  sent(position: number, bytes: number, nowMs: number): void {
    this.#limitBytes = this.limitBytes(nowMs);
    this.#flightBytes += bytes;
    this.#flights.push({ position, bytes, totalBytes: this.#flightBytes, sentMs: nowMs });
  }

  confirmed(position: number, nowMs: number): void {
    while (this.#flights.length > 0 && this.#flights[0]!.position <= position) {
      const { bytes, totalBytes, sentMs } = this.#flights.shift()!;
      const elapsedMs = Math.max(1, nowMs - sentMs);
      // With few bytes in flight, the queueing delay is negligible. Such a measurement may therefore also
      // raise the base round-trip time, whereas other measurements can only lower it.
      if (elapsedMs < this.#baseMs || totalBytes <= MIN_LINK_WINDOW_BYTES) this.#baseMs = elapsedMs;
      const carriedBytes = Math.floor((totalBytes / elapsedMs) * (this.#baseMs + this.#queueMs));
      const grownBytes = Math.min(carriedBytes, this.#limitBytes + GROWTH * bytes);
      this.#limitBytes = Math.max(grownBytes, this.#limitBytes - bytes, MIN_LINK_WINDOW_BYTES);
      this.#flightBytes -= bytes;
      this.#confirmedMs = nowMs;
    }
  }

  /** Forgets the bytes in flight, which will not be confirmed. */
  clear(): void {
    this.#flights.length = 0;
    this.#flightBytes = 0;
  }
}
