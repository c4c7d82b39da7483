// Checks during a run that each acknowledged write of one load has its effect exactly once. Writes are
// numbered, and the ledger keeps only those whose effect is outstanding, so its memory does not grow with the
// length of the run.

/** How long an effect may take, and how long a load may be without one. */
export const DEADLINE_MS = 240_000;

/** `unknown`: the write has failed, and may have an effect all the same. */
type State = 'sent' | 'acknowledged' | 'unknown';

export class Ledger {
  readonly name: string;
  readonly counts = { acknowledged: 0, unknown: 0, aborted: 0, seen: 0 };
  readonly #nowMs: () => number;
  readonly #report: (violation: string) => void;
  readonly #open = new Map<number, { state: State; sinceMs: number }>();
  readonly #latenciesMs: number[] = [];
  /** Map from each order key to the number of its latest effect. */
  readonly #latest = new Map<string, number>();
  #next = 0;
  #progressMs: number;

  constructor(name: string, nowMs: () => number, report: (violation: string) => void) {
    this.name = name;
    this.#nowMs = nowMs;
    this.#report = report;
    this.#progressMs = nowMs();
  }

  /** Number of writes that are in progress, or acknowledged and still without their effect. */
  get outstanding(): number {
    return [...this.#open.values()].filter(({ state }) => state !== 'unknown').length;
  }

  /**
   * Calls `send` with the next number. It resolves with `'aborted'` if the write must have no effect. Rejects
   * with its error.
   */
  async write(send: (number: number) => Promise<unknown>): Promise<void> {
    const number = this.#next++;
    const sentMs = this.#nowMs();
    const entry = { state: 'sent' as State, sinceMs: sentMs };
    this.#open.set(number, entry);
    try {
      if ((await send(number)) === 'aborted') {
        this.counts.aborted++;
        if (!this.#open.delete(number)) this.#report(`aborted-read: ${this.name} ${number}`);
        return;
      }
      entry.state = 'acknowledged';
      this.#latenciesMs.push(this.#nowMs() - sentMs);
    } catch (error) {
      entry.state = 'unknown';
      throw error;
    } finally {
      if (entry.state !== 'sent') this.counts[entry.state]++;
      entry.sinceMs = this.#nowMs();
    }
  }

  /**
   * Reports the effect of a write. Effects with the same `orderKey` must come in the order of their writes.
   */
  see(number: number, orderKey?: string): void {
    if (orderKey !== undefined) {
      const latest = this.#latest.get(orderKey) ?? -1;
      if (number < latest)
        this.#report(`reordered: ${this.name} ${number} came after ${latest} (${orderKey})`);
      this.#latest.set(orderKey, number);
    }
    this.counts.seen++;
    this.#progressMs = this.#nowMs();
    if (!this.#open.delete(number))
      this.#report(`repeated: ${this.name} ${number} was seen before, aborted, or given up`);
  }

  /** Reports what has missed the deadline. */
  check(): void {
    const dueMs = this.#nowMs() - DEADLINE_MS;
    for (const [number, { state, sinceMs }] of this.#open) {
      if (sinceMs > dueMs) continue;
      this.#open.delete(number);
      if (state !== 'unknown')
        this.#report(`${state === 'sent' ? 'hanging' : 'lost'}: ${this.name} ${number}`);
    }
    if (this.#progressMs > dueMs) return;
    this.#report(`no-progress: ${this.name} has had no effect for ${DEADLINE_MS} ms`);
    this.#progressMs = this.#nowMs();
  }

  /** The times until the acknowledgements since the previous call, in ascending order. */
  takeLatenciesMs(): number[] {
    return this.#latenciesMs.splice(0).sort((a, b) => a - b);
  }
}
