// Tracks when each partition last had a write acknowledged, and its longest pause. It does this per
// partition, because a total would hide one that has stopped.
import { setTimeout as pause } from 'node:timers/promises';

const CHECK_INTERVAL_MS = 20;

export class AckWatch {
  /** Total number of acknowledgements in the run. */
  acknowledged = 0;
  readonly #last = new Map<string, number>();
  readonly #longest = new Map<string, number>();

  constructor(partitions: readonly string[]) {
    const now = performance.now();
    for (const tp of partitions) this.#last.set(tp, now);
  }

  acked(tp: string): void {
    this.acknowledged++;
    const now = performance.now();
    this.#note(tp, now);
    this.#last.set(tp, now);
  }

  /** Forgets past pauses. A pause in progress still counts with its full length. */
  forget(): void {
    this.#longest.clear();
  }

  /** The longest pause of each partition since `forget`, in milliseconds, including pauses in progress. */
  pauses(): ReadonlyMap<string, number> {
    const now = performance.now();
    for (const tp of this.#last.keys()) this.#note(tp, now);
    return new Map(this.#longest);
  }

  /** Returns the partitions without any acknowledgement within the next `withinMs`. */
  async silent(withinMs: number): Promise<readonly string[]> {
    const since = performance.now();
    for (;;) {
      const silent = [...this.#last].filter(([, at]) => at < since).map(([tp]) => tp);
      if (silent.length === 0 || performance.now() - since > withinMs) return silent;
      await pause(CHECK_INTERVAL_MS);
    }
  }

  #note(tp: string, now: number): void {
    const lasted = Math.round(now - this.#last.get(tp)!);
    this.#longest.set(tp, Math.max(this.#longest.get(tp) ?? 0, lasted));
  }
}
