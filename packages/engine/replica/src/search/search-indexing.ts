// Creates search indexes in the background, for segments that a search had to read completely. Contract: one
// segment at a time, with at most a fifth of the event loop's time.

import type { Clock, Offset } from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import type { Codecs } from '@tidemark/record';
import { CpuThrottle } from './cpu-throttle.ts';

/**
 * Maximum number of segments that wait for an index. Further requests are dropped, and later searches repeat
 * them.
 */
const MAX_WAITING = 1_000;
const REST_FACTOR = 4;
/** How long indexing pauses after an index could not be written, for example because the disk is full. */
const RETRY_MS = 10 * 60_000;

interface Request {
  readonly log: PartitionLog;
  readonly baseOffset: Offset;
}

export class SearchIndexing {
  readonly #clock: Clock;
  readonly #options: { readonly codecs: Codecs };
  /** The segments that wait for an index. The first one is being indexed. */
  readonly #waiting: Request[] = [];
  #isRunning = false;
  #retryMs = -Infinity;

  constructor(
    clock: Clock,
    options: {
      readonly codecs: Codecs;
    },
  ) {
    this.#clock = clock;
    this.#options = options;
  }

  /** Requests an index for the segment that begins at `baseOffset`. */
  request(log: PartitionLog, baseOffset: Offset): void {
    if (this.#clock.monotonicMs() < this.#retryMs || this.#waiting.length === MAX_WAITING) return;
    if (this.#waiting.some((other) => other.log === log && other.baseOffset === baseOffset)) return;
    this.#waiting.push({ log, baseOffset });
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    const pace = new CpuThrottle(this.#clock, REST_FACTOR);
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const isSaved = await next.log.search.index(next.baseOffset, { ...this.#options, pace });
      this.#waiting.shift();
      if (isSaved) continue;
      this.#retryMs = this.#clock.monotonicMs() + RETRY_MS;
      this.#waiting.length = 0;
    }
    this.#isRunning = false;
  }
}
