// Interrupts streaming commands on Ctrl-C, SIGTERM, or when the reader of stdout exits (`| head`). After the
// first signal, the command stops reading input, flushes its data and exits with 0, or with 1 if it cannot
// flush them. A second signal exits immediately.

export type InterruptionReason = 'SIGINT' | 'SIGTERM' | 'EPIPE';

export class Interruption {
  readonly #controller = new AbortController();
  #reason: InterruptionReason | undefined;
  #onFirstUse: (() => void) | undefined;

  /**
   * `onFirstUse` installs the signal handlers. Commands that never use the signal keep Node's default, which
   * is to exit immediately.
   */
  constructor(onFirstUse?: () => void) {
    this.#onFirstUse = onFirstUse;
  }

  get signal(): AbortSignal {
    this.#onFirstUse?.();
    this.#onFirstUse = undefined;
    return this.#controller.signal;
  }

  get requested(): boolean {
    return this.signal.aborted;
  }

  get reason(): InterruptionReason | undefined {
    return this.#reason;
  }

  /** Returns false if an interruption was already requested. */
  request(reason: InterruptionReason): boolean {
    if (this.#controller.signal.aborted) return false;
    this.#reason = reason;
    this.#controller.abort();
    return true;
  }
}
