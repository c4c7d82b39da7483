// Records which queues have workers that wait for space in which other queues, to find deadlocks.
//
// 1. The queues A and B are full. 2. The workers of A wait to add the next step to B, and those of B to A. 3. No
// worker takes another job, so neither queue ever gets space. A queue that adds to itself is the shortest such cycle.

/** Workers retry about once a second, so a wait that is not reported again within this time has ended. */
const WAIT_EXPIRY_MS = 5_000;
/** At this number of waits, the oldest one is forgotten. */
const MAX_WAITS = 10_000;

export interface QueueWait {
  /** The queue whose workers wait. */
  readonly source: string;
  /** The full queue. */
  readonly target: string;
}

/** The name of a queue has no spaces. */
const waitKey = ({ source, target }: QueueWait): string => `${source} ${target}`;

export class WaitGraph {
  /** The oldest report comes first. */
  readonly #reports = new Map<string, { readonly wait: QueueWait; readonly atMs: number }>();
  /** The targets of each source. */
  readonly #targets = new Map<string, Set<string>>();

  /** Returns -Infinity for an unknown wait. */
  reportedAtMs(wait: QueueWait): number {
    return this.#reports.get(waitKey(wait))?.atMs ?? -Infinity;
  }

  report(wait: QueueWait, nowMs: number): void {
    this.#reports.delete(waitKey(wait));
    this.#reports.set(waitKey(wait), { wait, atMs: nowMs });
    this.#targets.set(wait.source, (this.#targets.get(wait.source) ?? new Set<string>()).add(wait.target));
    this.#expire(nowMs);
  }

  /** Whether the target is the source, or waits for it, also through other queues. */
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
