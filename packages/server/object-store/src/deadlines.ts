// Ends calls at their deadline or at `close`, even if their work cannot be interrupted. The deadline restarts
// after each transferred MiB, so a stalled store is noticed equally soon for all sizes, a large object passes
// a slow link, and a trickle cannot keep a call alive.

export const PROGRESS_BYTES = 1024 * 1024;

export interface Call {
  /** Aborted when the call fails at its deadline or at `close`. */
  readonly signal: AbortSignal;
  readonly onTransferred: (bytes: number) => void;
}

export class Deadlines {
  readonly #timeoutMs: number;
  readonly #timeoutMessage: string;
  readonly #running = new Set<(message: string) => void>();
  #isClosed = false;

  constructor(timeoutMs: number, timeoutMessage: string) {
    this.#timeoutMs = timeoutMs;
    this.#timeoutMessage = timeoutMessage;
  }

  async run<T>(work: (call: Call) => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new Error('the client is closed');
    const controller = new AbortController();
    const { signal } = controller;
    const abort = (message: string): void => controller.abort(new Error(message));
    const timer = setTimeout(abort, this.#timeoutMs, this.#timeoutMessage);
    let transferred = 0;
    const onTransferred = (bytes: number): void => {
      transferred += bytes;
      if (transferred < PROGRESS_BYTES || signal.aborted) return;
      transferred %= PROGRESS_BYTES;
      timer.refresh();
    };
    this.#running.add(abort);
    try {
      return await new Promise<T>((resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason as Error));
        work({ signal, onTransferred }).then(resolve, reject);
      });
    } finally {
      clearTimeout(timer);
      this.#running.delete(abort);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const abort of this.#running) abort('the client is closed');
  }
}
