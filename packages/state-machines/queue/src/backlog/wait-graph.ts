// Detects deadlocks between full queues, by tracking which queue's workers wait for space in which other
// queue:
// 1. Queues A and B are both full.
// 2. The workers of A wait to add a follow-up job to B, and the workers of B wait to add one to A.
// 3. No worker takes another job, so neither queue ever gets space.
//
// A queue whose workers add jobs to that same queue is the shortest possible cycle.

/** Workers retry about once a second, so a wait that is not reported again within this time has ended. */
const WAIT_EXPIRY_MS = 5_000;
/** Limits the memory of the graph. Above this number of waits, the oldest wait is dropped. */
const MAX_WAITS = 10_000;

export interface QueueWait {
  /** The queue whose workers wait. */
  readonly source: string;
  /** The full queue to which the workers want to add jobs. */
  readonly target: string;
}

/** A space is a safe separator, because queue names cannot contain one. */
const waitKey = ({ source, target }: QueueWait): string => `${source} ${target}`;

export class WaitGraph {
  /** Map from `waitKey` to the latest report of that wait, ordered from oldest to newest. */
  readonly #reports = new Map<string, { readonly wait: QueueWait; readonly atMs: number }>();
  /** Map from a queue to the full queues that its workers wait for. */
  readonly #targets = new Map<string, Set<string>>();

  /** Returns when the wait was last reported, or -Infinity if it is unknown. */
  reportedAtMs(wait: QueueWait): number {
    return this.#reports.get(waitKey(wait))?.atMs ?? -Infinity;
  }

  report(wait: QueueWait, nowMs: number): void {
    this.#reports.delete(waitKey(wait));
    this.#reports.set(waitKey(wait), { wait, atMs: nowMs });
    this.#targets.set(wait.source, (this.#targets.get(wait.source) ?? new Set<string>()).add(wait.target));
    this.#expire(nowMs);
  }

  /**
   * Whether this wait would be a deadlock: `target` is `source` itself, or waits for `source` directly or
   * through other queues.
   */
  closesCycle({ source, target }: QueueWait, nowMs: number): boolean {
    this.#expire(nowMs);
    const reached = new Set([target]);
    for (const queue of reached) for (const next of this.#targets.get(queue) ?? []) reached.add(next);
    return reached.has(source);
  }

  #expire(nowMs: number): void {
    for (const [key, { wait, atMs }] of this.#reports) {
      if (nowMs - atMs < WAIT_EXPIRY_MS && this.#reports.size <= MAX_WAITS) return;
      this.#reports.delete(key);
      const targets = this.#targets.get(wait.source)!;
      targets.delete(wait.target);
      if (targets.size === 0) this.#targets.delete(wait.source);
    }
  }
}
