// Runs the messages of local calls in order, but only some in each turn of the event loop. Thousands of streams
// can wake at once, and a node that reads no socket meanwhile misses its heartbeats and is fenced.

const MAX_PER_TURN = 32;

export class TurnQueue {
  /** The next work, the oldest last. */
  #next: (() => void)[] = [];
  /** The work after that, the oldest first. */
  #later: (() => void)[] = [];
  /** Includes the work for which an immediate is set. */
  #count = 0;

  readonly add = (work: () => void): void => {
    this.#later.push(work);
    this.#count += 1;
    if (this.#count <= MAX_PER_TURN) setImmediate(this.#runOldest);
  };

  readonly #runOldest = (): void => {
    if (this.#next.length === 0) [this.#next, this.#later] = [this.#later.reverse(), this.#next];
    this.#count -= 1;
    // An immediate that is set during another one runs in the next turn.
    if (this.#count >= MAX_PER_TURN) setImmediate(this.#runOldest);
    this.#next.pop()!();
  };
}
