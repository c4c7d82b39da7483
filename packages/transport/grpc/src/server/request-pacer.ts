// Spreads large requests over the turns of the event loop. One read from a socket can complete dozens of
// requests with thousands of records each. If the node decoded them all at once, it would send no heartbeat
// and answer no probe for seconds, and lose its partitions.
//
// Contract: a large request starts only in the first `MAX_TURN_MS` of a turn. Later ones wait in the order of
// their arrival, and stay encoded. A node that is not overloaded delays nothing.

/**
 * Requests up to this size never wait, so that heartbeats and acknowledgements overtake a backlog. Even if
 * such a request is full of empty records, decoding it costs about as much as the call itself.
 */
export const SMALL_REQUEST_BYTES = 1024;
/** This is well below the 200 ms between two probes of other nodes. */
export const MAX_TURN_MS = 50;

export class RequestPacer {
  readonly #monotonicMs: () => number;
  readonly #waiting = new Set<() => void>();
  /** When the first large request of this turn started. It is undefined if there was none. */
  #turnStartMs: number | undefined;

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  /**
   * Returns true if a request of this size may start now. Otherwise `start` is called in a later turn, unless
   * it is passed to `cancel` before. `start` must not throw.
   */
  admit(sizeBytes: number, start: () => void): boolean {
    if (sizeBytes <= SMALL_REQUEST_BYTES || (this.#waiting.size === 0 && this.#hasTime())) return true;
    this.#waiting.add(start);
    return false;
  }

  cancel(start: () => void): void {
    this.#waiting.delete(start);
  }

  #hasTime(): boolean {
    const nowMs = this.#monotonicMs();
    if (this.#turnStartMs !== undefined) return nowMs - this.#turnStartMs < MAX_TURN_MS;
    this.#turnStartMs = nowMs;
    setImmediate(this.#beginTurn);
    return true;
  }

  readonly #beginTurn = (): void => {
    this.#turnStartMs = undefined;
    this.#startNext();
  };

  readonly #startNext = (): void => {
    const [start] = this.#waiting;
    if (start === undefined || !this.#hasTime()) return;
    this.#waiting.delete(start);
    start();
    // A handler continues in microtasks, and their time must count, too. Node runs a tick that a microtask
    // has requested only when no microtask is left.
    queueMicrotask(() => process.nextTick(this.#startNext));
  };
}
