// Limits the commits that run at the same time. A source (the queue whose job a commit completes) can always
// run one commit, even beyond the limit, so the hanging commits of one queue cannot stop the other queues.

interface Waiter {
  readonly source: string;
  readonly start: () => void;
}

export class CommitPermits {
  readonly #limit: number;
  /** The source of each running commit. */
  readonly #running: string[] = [];
  readonly #waiting: Waiter[] = [];

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** The commits of a source start in the order of the calls. */
  async run(source: string, commit: () => Promise<void>): Promise<void> {
    if (this.#mayStart(source)) this.#running.push(source);
    else await new Promise<void>((start) => this.#waiting.push({ source, start }));
    try {
      await commit();
    } finally {
      this.#running.splice(this.#running.indexOf(source), 1);
      this.#startWaiting();
    }
  }

  #mayStart(source: string): boolean {
    return this.#running.length < this.#limit || !this.#running.includes(source);
  }

  #startWaiting(): void {
    for (;;) {
      const at = this.#waiting.findIndex(({ source }) => this.#mayStart(source));
      if (at < 0) return;
      const { source, start } = this.#waiting.splice(at, 1)[0]!;
      this.#running.push(source);
      start();
    }
  }
}
