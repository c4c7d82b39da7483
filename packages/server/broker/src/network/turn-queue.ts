// Runs the messages of local calls in order, but only some in each turn of the event loop. Thousands of
// streams can wake at once, and a node that reads no socket meanwhile misses its heartbeats and is fenced.

const MAX_PER_TURN = 32;

export class TurnQueue {
  /** The front of the queue in reverse order, so that `pop` returns the oldest callback. */
  #next: (() => void)[] = [];
  /** The back of the queue, oldest first. It is reversed into `#next` when `#next` is empty. */
  #later: (() => void)[] = [];
  /** Number of callbacks that have not run yet, including those for which `setImmediate` has been called. */
  #count = 0;

  readonly add = (work: () => void): void => {
    this.#later.push(work);
    this.#count += 1;
    if (this.#count <= MAX_PER_TURN) setImmediate(this.#runOldest);
  };

  readonly #runOldest = (): void => {
    if (this.#next.length === 0) [this.#next, this.#later] = [this.#later.reverse(), this.#next];
    this.#count -= 1;
    // Node runs an immediate that is scheduled from within another immediate in the next turn of the event
    // loop. This limits each turn to `MAX_PER_TURN` callbacks.
    if (this.#count >= MAX_PER_TURN) setImmediate(this.#runOldest);
    this.#next.pop()!();
  };
}
