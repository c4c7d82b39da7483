// Estimates for how long a connection has waited in the kernel's queue of a listener, which Node cannot ask.
//
// Contract: the estimate is the time since the queue was last seen empty, or since it last had room for the
// connection, whichever is shorter. So it is 0 for a single connection, and accurate for a full queue.

/**
 * How many connections may wait in the kernel, unless `net.core.somaxconn` is lower. A client whose
 * connection finds no room tries again only after a second. In a longer queue, most connections of a flood
 * would time out before they are accepted.
 */
export const BACKLOG = 1_024;

export class AcceptQueue {
  /** A ring with the times at which the latest connections were accepted. */
  readonly #acceptedMs: Float64Array;
  /** How many connections were accepted since the queue was last seen empty. */
  #count = 0;

  constructor(backlog = BACKLOG) {
    this.#acceptedMs = new Float64Array(backlog);
  }

  /** Call this for each accepted connection, with the monotonic time. Returns its wait in ms. */
  onAccepted(nowMs: number): number {
    const times = this.#acceptedMs;
    const position = this.#count % times.length;
    const sinceMs = this.#count === 0 ? nowMs : times[this.#count < times.length ? 0 : position]!;
    times[position] = nowMs;
    if (this.#count++ === 0) this.#awaitEmptyQueue(0);
    return nowMs - sinceMs;
  }

  /** The queue is empty when an iteration of the event loop accepts nothing. */
  #awaitEmptyQueue(seenCount: number): void {
    setImmediate(() => {
      if (this.#count === seenCount) this.#count = 0;
      else this.#awaitEmptyQueue(this.#count);
    });
  }
}
