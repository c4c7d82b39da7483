// Generates the benchmark's records and their schedule. Keys and values are created in advance, so that
// writing allocates no memory. Values consist of letters, so that they compress like text.

const VALUE_POOL = 64;
const MAX_KEY_POOL = 65_536;
const LETTERS = 'etaoin shrdlu cmfwyp vbgkjq xz ';

/** A fixed pseudo-random sequence, so that every run writes the same bytes. */
function* letters(seed: number): Generator<number, never, undefined> {
  let state = seed;
  for (;;) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    yield LETTERS.charCodeAt((state >>> 16) % LETTERS.length);
  }
}

export class BenchPayload {
  readonly #values: readonly Buffer[];
  readonly #keys: readonly Buffer[];

  /** `keys` is the number of distinct keys. 0 means records without keys. */
  constructor(sizeBytes: number, keys: number) {
    const source = letters(1);
    this.#values = Array.from({ length: VALUE_POOL }, () => {
      const value = Buffer.allocUnsafe(sizeBytes);
      for (let at = 0; at < sizeBytes; at++) value[at] = source.next().value;
      return value;
    });
    this.#keys = Array.from({ length: Math.min(keys, MAX_KEY_POOL) }, (_, at) => Buffer.from(`key-${at}`));
  }

  value(record: number): Buffer {
    return this.#values[record % VALUE_POOL]!;
  }

  key(record: number): Buffer | null {
    return this.#keys.length === 0 ? null : this.#keys[record % this.#keys.length]!;
  }
}

/** Determines when each record is due. Without a rate, all records are due immediately. */
export class SendSchedule {
  readonly #startMs: number;
  readonly #perMs: number;

  constructor(startMs: number, ratePerSecond: number | undefined) {
    this.#startMs = startMs;
    this.#perMs = ratePerSecond === undefined ? Infinity : ratePerSecond / 1_000;
  }

  /** Number of records that should have been sent by now. */
  due(nowMs: number): number {
    return this.#perMs === Infinity ? Infinity : Math.floor((nowMs - this.#startMs) * this.#perMs) + 1;
  }

  /**
   * The time from which the latency is measured: when the record should have been sent, even if it was sent
   * late (avoids coordinated omission).
   */
  intendedMs(record: number, nowMs: number): number {
    return this.#perMs === Infinity ? nowMs : this.#startMs + record / this.#perMs;
  }
}
