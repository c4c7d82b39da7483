// Numbers the records of the pipeline, and checks those that leave it.
import { performance } from 'node:perf_hooks';

const KEYS = 100;

export class Ledger {
  problems = [];
  received = 0;
  #sentAtMs = [];
  #keys = Array.from({ length: KEYS }, (_, key) => ({ next: key, arrivedAtMs: 0 }));
  #longest = { pauseMs: 0, delayMs: 0 };

  get sent() {
    return this.#sentAtMs.length;
  }

  /** Returns the next records for the producer. */
  take(count) {
    return Array.from({ length: count }, () => {
      const number = this.#sentAtMs.push(performance.now()) - 1;
      return { key: `key-${number % KEYS}`, data: `order-${number}` };
    });
  }

  /** Checks the key and the data of a record that the reader has got. */
  receive(line) {
    this.received++;
    const number = Number(line.split('-').at(-1));
    if (!(number < this.sent) || line !== `key-${number % KEYS} ORDER-${number}`) {
      this.problems.push(`"${line}" was never sent`);
      return;
    }
    const key = this.#keys[number % KEYS];
    if (number !== key.next) this.problems.push(`record ${number} arrived instead of ${key.next}`);
    // A pause is measured for each key, because other partitions would hide one that stands still.
    const nowMs = performance.now();
    const delayMs = nowMs - this.#sentAtMs[number];
    this.#longest.pauseMs = Math.max(this.#longest.pauseMs, Math.min(delayMs, nowMs - key.arrivedAtMs));
    this.#longest.delayMs = Math.max(this.#longest.delayMs, delayMs);
    key.next = number + KEYS;
    key.arrivedAtMs = nowMs;
  }

  /** Returns the longest pause of a key, and the longest delay of a record, since the last call. */
  takeLongest() {
    const longest = this.#longest;
    this.#longest = { pauseMs: 0, delayMs: 0 };
    return longest;
  }
}
