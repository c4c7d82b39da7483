// Finds the queues that the scheduler cannot see. If a disk, another node or a coordinator is the bottleneck,
// calls start at once and then wait inside their handlers, until all of them miss their deadlines.
//
// Contract: while most calls of one kind take more than `TARGET_PART` of their timeout, their owner may run
// only as many as finish within that part. A failed call counts only if it was slow, and no other call
// succeeded while it ran. So a partition without a leader causes no limit while others take writes.

import type { Clock } from '@tidemark/core';
import type { Flow } from './work-scheduler.ts';

const TARGET_PART = 1 / 3;
/** The limit is adjusted at this interval. */
const WINDOW_MS = 200;
/** The least and the most by which the limit grows after a window of fast calls. */
const GROWTH = { min: 1.05, max: 2 };
/** A limit outlasts its owner's calls by this time, because calls that share a batch all end together. */
const IDLE_MS = 1_000;
export const MIN_CONCURRENCY = 64;

/** Either the fast or the slow calls of a window. */
class Calls {
  count = 0;
  #concurrency = 0;
  #parts = 0;

  add(concurrency: number, part: number): void {
    this.count += 1;
    this.#concurrency += concurrency;
    this.#parts += part;
  }

  /** By Little's law, the time of a call is at most proportional to the number of calls ahead of it. */
  get affordable(): number {
    return this.#parts === 0 ? Infinity : (this.#concurrency * TARGET_PART) / this.#parts;
  }
}

/** The running calls of one owner and one kind. */
class Pipeline {
  readonly lanes = new Map<unknown, number>();
  count = 0;
  limit = Infinity;
  successCount = 0;
  #windowEndMs = -Infinity;
  #fast = new Calls();
  #slow = new Calls();

  get hasBeenSlow(): boolean {
    return this.limit < Infinity || this.#slow.count > 0;
  }

  /** `concurrency` is the number of calls that ran when this one started. `part` is that of its timeout. */
  add(nowMs: number, concurrency: number, part: number): void {
    if (nowMs >= this.#windowEndMs) this.#adjust(nowMs);
    (part <= TARGET_PART ? this.#fast : this.#slow).add(concurrency, part);
  }

  /** Slow calls may be the last ones that end for a while, so their window cannot wait for another one. */
  endSlowWindow(nowMs: number): void {
    if (nowMs >= this.#windowEndMs && this.#slow.count > this.#fast.count) this.#adjust(nowMs);
  }

  #adjust(nowMs: number): void {
    const { limit } = this;
    this.limit =
      this.#slow.count > this.#fast.count
        ? Math.max(MIN_CONCURRENCY, this.#slow.affordable)
        : Math.max(limit * GROWTH.min, Math.min(limit * GROWTH.max, this.#fast.affordable));
    this.#windowEndMs = nowMs + WINDOW_MS;
    this.#fast = new Calls();
    this.#slow = new Calls();
  }
}

/** The limits for one kind of call. An owner without recent calls has no limit. */
export class ConcurrencyLimits {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #pipelines = new Map<string, Pipeline>();
  /** The times since which the pipelines without calls have been kept, oldest first. */
  readonly #idleSinceMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Returns true if a call must be refused. A lane that runs less than its share of the limit never is. */
  isFull({ owner, lane }: Flow): boolean {
    const pipeline = this.#pipelines.get(owner);
    if (pipeline === undefined || pipeline.count < pipeline.limit) return false;
    return (pipeline.lanes.get(lane) ?? 0) >= Math.max(1, Math.floor(pipeline.limit / pipeline.lanes.size));
  }

  /**
   * Counts a call whose caller has set `timeoutMs`, which may be Infinity. The returned function must be
   * called exactly once, when the call has ended.
   */
  start({ owner, lane }: Flow, timeoutMs: number): (hasSucceeded: boolean) => void {
    const startedMs = this.#clock.monotonicMs();
    if (this.#idleSinceMs.size > 0) {
      this.#forgetIdle(startedMs);
      this.#idleSinceMs.delete(owner);
    }
    const pipeline = this.#pipelines.get(owner) ?? new Pipeline();
    if (pipeline.count === 0) this.#pipelines.set(owner, pipeline);
    const { lanes, successCount } = pipeline;
    const concurrency = ++pipeline.count;
    pipeline.endSlowWindow(startedMs);
    lanes.set(lane, (lanes.get(lane) ?? 0) + 1);
    return (hasSucceeded) => {
      const left = lanes.get(lane)! - 1;
      if (left === 0) lanes.delete(lane);
      else lanes.set(lane, left);
      const nowMs = this.#clock.monotonicMs();
      const part = (nowMs - startedMs) / timeoutMs;
      if (hasSucceeded) pipeline.successCount += 1;
      if (hasSucceeded || (part > TARGET_PART && pipeline.successCount === successCount))
        pipeline.add(nowMs, concurrency, part);
      if (--pipeline.count > 0) return;
      if (pipeline.hasBeenSlow) this.#idleSinceMs.set(owner, nowMs);
      else this.#pipelines.delete(owner);
    };
  }

  #forgetIdle(nowMs: number): void {
    for (const [owner, sinceMs] of this.#idleSinceMs) {
      if (nowMs - sinceMs < IDLE_MS) break;
      this.#idleSinceMs.delete(owner);
      this.#pipelines.delete(owner);
    }
  }
}
