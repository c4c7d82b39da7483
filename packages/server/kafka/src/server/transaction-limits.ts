// Limits how many transactional Produce requests of one owner run at once, while the node lacks CPU time.
// Each leads to about five appends on every replica, in the logs of many coordinators. The scheduler sees
// none of that work, so hundreds of such requests make every turn long, also on other nodes.
//
// Contract: only delays of the event loop lower a limit, so a slow disk or a distant follower causes none.
// A request over the limit waits, because Kafka's protocol cannot refuse it.

import { RecentMap, type Clock } from '@tidemark/core';

/** The limit falls if the event loop was late for longer than this in total while a request ran. */
const MAX_LATE_MS = 300;
export const MIN_LIMIT = 4;
/** A request counts for at most this time, so that a stalled partition does not stop the others. */
export const MAX_COUNTED_MS = 1_000;
/** While requests run, a timer with this interval measures how late the event loop is. */
const TICK_MS = 20;
const MAX_OWNERS = 1_000;

/** Call this when the request has its response. Further calls do nothing. */
export type EndRequest = () => void;

interface Owner {
  runningCount: number;
  limit: number;
  /** Oldest first. */
  readonly waiting: Set<() => void>;
}

const isUnused = ({ runningCount, limit }: Owner): boolean => runningCount === 0 && limit === Infinity;

export class TransactionLimits {
  readonly #clock: Clock;
  /** A limit outlasts its owner's requests, because requests that share a sync all end together. */
  readonly #owners = new RecentMap<string, Owner>(MAX_OWNERS, isUnused);
  /** When each running request started, oldest first. */
  readonly #running = new Map<EndRequest, number>();
  /** The sum of the delays of all ticks. */
  #lateMs = 0;
  #isTicking = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Counts a request that may start now. Otherwise returns undefined, and calls `onStart` when the request
   * may start and has been counted.
   */
  start(name: string, onStart: (end: EndRequest, waitedMs: number) => void): EndRequest | undefined {
    const owner = this.#owners.get(name) ?? { runningCount: 0, limit: Infinity, waiting: new Set() };
    this.#owners.set(name, owner);
    if (owner.runningCount < owner.limit) return this.#count(owner);
    const sinceMs = this.#clock.monotonicMs();
    owner.waiting.add(() => onStart(this.#count(owner), this.#clock.monotonicMs() - sinceMs));
    return undefined;
  }

  #count(owner: Owner): EndRequest {
    const [concurrency, lateBeforeMs] = [++owner.runningCount, this.#lateMs];
    const end = (): void => {
      if (!this.#running.delete(end)) return;
      const lateMs = this.#lateMs - lateBeforeMs;
      // By Little's law, the time of a request is at most proportional to the number of requests ahead of it.
      const affordable = Math.max(MIN_LIMIT, (concurrency * MAX_LATE_MS) / lateMs);
      owner.limit = lateMs > MAX_LATE_MS ? Math.min(owner.limit, affordable) : owner.limit + 1;
      owner.runningCount -= 1;
      for (const start of owner.waiting) {
        if (owner.runningCount >= owner.limit) break;
        owner.waiting.delete(start);
        start();
      }
    };
    this.#running.set(end, this.#clock.monotonicMs());
    this.#keepTicking();
    return end;
  }

  #keepTicking(): void {
    if (this.#isTicking || this.#running.size === 0) return;
    this.#isTicking = true;
    const dueMs = this.#clock.monotonicMs() + TICK_MS;
    this.#clock.setTimer(TICK_MS, () => {
      const nowMs = this.#clock.monotonicMs();
      this.#lateMs += nowMs - dueMs;
      this.#isTicking = false;
      for (const [end, startedMs] of this.#running) {
        if (nowMs - startedMs < MAX_COUNTED_MS) break;
        end();
      }
      this.#keepTicking();
    });
  }
}
