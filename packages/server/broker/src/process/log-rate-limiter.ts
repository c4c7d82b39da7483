// Limits repeated log lines. Of lines with the same level and message, only the first few in a time window
// are written. The number of suppressed lines is logged at the end of the window. Other fields are not
// compared. To bound the memory, at most `MAX_MESSAGES` different messages are tracked in a window; further
// messages are not limited.

export interface LogRateLimits {
  readonly windowMs: number;
  /** Maximum number of lines with the same message in a window. */
  readonly burst: number;
}

const defaultLogRateLimits: LogRateLimits = { windowMs: 10_000, burst: 10 };

const MAX_MESSAGES = 256;

interface Window {
  written: number;
  withheld: number;
}

export class LogRateLimiter {
  readonly #limits: LogRateLimits;
  readonly #windows = new Map<string, Window>();

  constructor(limits: LogRateLimits = defaultLogRateLimits) {
    this.#limits = limits;
  }

  /**
   * Returns whether the line may be written. If lines are suppressed, `summary` is called once at the end of
   * the window. The timer does not keep the process alive.
   */
  admits(level: number, message: string, summary: (withheld: number) => void): boolean {
    const key = `${level} ${message}`;
    const { windowMs, burst } = this.#limits;
    const window = this.#windows.get(key);
    if (window === undefined) {
      if (this.#windows.size < MAX_MESSAGES) this.#begin(key, windowMs, summary);
      return true;
    }
    if (window.written < burst) {
      window.written += 1;
      return true;
    }
    window.withheld += 1;
    return false;
  }

  #begin(key: string, windowMs: number, summary: (withheld: number) => void): void {
    const window = { written: 1, withheld: 0 };
    this.#windows.set(key, window);
    setTimeout(() => {
      this.#windows.delete(key);
      if (window.withheld > 0) summary(window.withheld);
    }, windowMs).unref();
  }
}
