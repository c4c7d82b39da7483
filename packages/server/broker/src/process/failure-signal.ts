// Signals the first fatal failure, such as a bug or a failed disk. This class logs the failure. The owner
// must shut the process down.

import type { Logger } from 'pino';

export class FailureSignal {
  readonly raised: Promise<unknown>;
  readonly #log: Logger;
  /** True after the first failure. */
  isRaised = false;
  #raise: (cause: unknown) => void = () => undefined;

  constructor(log: Logger) {
    this.#log = log;
    this.raised = new Promise((resolve) => {
      this.#raise = resolve;
    });
  }

  raise(cause: unknown, what: string): void {
    this.isRaised = true;
    this.#log.fatal({ err: cause }, what);
    this.#raise(cause);
  }
}
