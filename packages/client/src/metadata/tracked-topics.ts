// The topics included in metadata requests. Idle topics are removed. Otherwise, a client that uses many
// short-lived topics would eventually request more than a broker returns at once.

/** How long an unused topic stays in metadata requests; Kafka's metadata.max.idle.ms. */
const MAX_IDLE_MS = 5 * 60_000;

export class TrackedTopics {
  /** When each topic was last used. */
  readonly #usedMs = new Map<string, number>();
  readonly #needed = new Set<() => Iterable<string>>();
  #sweptMs = -Infinity;

  get names(): readonly string[] {
    return [...this.#usedMs.keys()];
  }

  has(name: string): boolean {
    return this.#usedMs.has(name);
  }

  /** Marks the topics as used. Returns the new ones. */
  use(names: readonly string[], nowMs: number): readonly string[] {
    const added: string[] = [];
    for (const name of names) {
      if (!this.#usedMs.has(name)) added.push(name);
      this.#usedMs.set(name, nowMs);
    }
    return added;
  }

  /** Keeps the topics that `needed` returns, even if they are idle. Returns a function that stops this. */
  keep(needed: () => Iterable<string>): () => void {
    this.#needed.add(needed);
    return () => void this.#needed.delete(needed);
  }

  /** Removes and returns idle topics. */
  sweep(nowMs: number): readonly string[] {
    if (nowMs - this.#sweptMs < MAX_IDLE_MS) return [];
    this.#sweptMs = nowMs;
    const idle = [...this.#usedMs].filter(([, usedMs]) => nowMs - usedMs >= MAX_IDLE_MS);
    if (idle.length === 0) return [];
    const kept = new Set<string>();
    for (const needed of this.#needed) for (const name of needed()) kept.add(name);
    const gone = idle.map(([name]) => name).filter((name) => !kept.has(name));
    for (const name of gone) this.#usedMs.delete(name);
    return gone;
  }
}
