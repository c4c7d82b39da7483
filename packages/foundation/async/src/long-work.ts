// Spreads one piece of work over turns of the event loop, such as a request with thousands of entries.
//
// Contract: the work waits only after `ITEMS_PER_STEP` items, and only if the `WorkScheduler` needs the time
// for something else. So short work stays synchronous. Any state can change during a wait.

import type { Flow, WorkScheduler } from './work-scheduler.ts';

/** The scheduler is asked after this many items, each of which should take less than half a millisecond. */
export const ITEMS_PER_STEP = 32;

const ITEMS_PER_SLICE = 256;
const ITEMS_PER_SORT = 2_048;

const byKey = (a: { readonly key: string }, b: { readonly key: string }): number =>
  a.key < b.key ? -1 : a.key === b.key ? 0 : 1;

/** Resolves with the results of all slices, in order. */
export const joinSlices = async <R>(slices: readonly Promise<readonly R[]>[]): Promise<R[]> =>
  ([] as R[]).concat(...(await Promise.all(slices)));

export class LongWork {
  readonly #scheduler: WorkScheduler;
  readonly #flow: Flow;
  #itemCount = 0;
  #hasWaited = false;

  constructor(scheduler: WorkScheduler, flow: Flow) {
    this.#scheduler = scheduler;
    this.#flow = flow;
  }

  /** Counts `count` items as done. Returns a promise if the work must wait before it continues. */
  step(count = 1): Promise<void> | undefined {
    this.#itemCount += count;
    if (this.#itemCount <= ITEMS_PER_STEP) return undefined;
    this.#itemCount = 0;
    return this.pause();
  }

  /** Returns a promise if the work must wait before it continues, however few items it has done. */
  pause(): Promise<void> | undefined {
    const [scheduler, flow] = [this.#scheduler, this.#flow];
    if (scheduler.mayStart(flow, 'begun')) return undefined;
    if (this.#hasWaited) return scheduler.later(flow);
    this.#hasWaited = true;
    // The work may have begun in the callback of a socket. The scheduler's next round then follows at once,
    // and only the one after that lets timers and other sockets go first.
    return scheduler.later(flow).then(() => scheduler.later(flow));
  }

  /** Calls `visit` for each item, in order. An exception ends the work, and rejects the result. */
  async forEach<T>(items: Iterable<T>, visit: (item: T) => void): Promise<void> {
    for (const item of items) {
      const wait = this.step();
      if (wait !== undefined) await wait;
      visit(item);
    }
  }

  /**
   * Calls `start` for one slice of the items after the other, without waiting for its results. Resolves with
   * the results of all slices, in order.
   */
  async inSlices<T, R>(
    items: readonly T[],
    start: (slice: readonly T[]) => Promise<readonly R[]>,
  ): Promise<R[]> {
    if (items.length <= ITEMS_PER_SLICE) return [...(await start(items))];
    return joinSlices(await this.startSlices(items, start));
  }

  /** Like `inSlices`, but resolves as soon as the last slice has started. Pass the result to `joinSlices`. */
  async startSlices<T, R>(
    items: readonly T[],
    start: (slice: readonly T[]) => Promise<readonly R[]>,
  ): Promise<Promise<readonly R[]>[]> {
    const slices: Promise<readonly R[]>[] = [];
    for (let at = 0; at < items.length; at += ITEMS_PER_SLICE) {
      if (at > 0) await this.pause();
      const results = start(items.slice(at, at + ITEMS_PER_SLICE));
      // `joinSlices` reports a rejection, which must not count as unhandled until then.
      results.catch(() => undefined);
      slices.push(results);
    }
    return slices;
  }

  /** Returns the items in the order of their keys. The sort is stable. */
  async sort<T extends { readonly key: string }>(items: readonly T[]): Promise<readonly T[]> {
    if (items.length <= ITEMS_PER_SORT) return items.toSorted(byKey);
    const middle = items.length >> 1;
    const halves = [...(await this.sort(items.slice(0, middle))), ...(await this.sort(items.slice(middle)))];
    await this.pause();
    // V8 recognizes the two sorted runs, and only merges them.
    return halves.sort(byKey);
  }

  /** Like `Array.map`. */
  async map<T, R>(items: readonly T[], convert: (item: T, index: number) => R): Promise<R[]> {
    const results: R[] = [];
    await this.forEach(items, (item) => results.push(convert(item, results.length)));
    return results;
  }
}
