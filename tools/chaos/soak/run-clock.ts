// The time for which a run has been running. It leaves out the time in which the process was suspended, for
// example with its whole machine, so that a suspension counts neither as latency nor towards a deadline.

const TICK_MS = 1_000;
/** A longer time without a tick is a suspension. */
const MAX_GAP_MS = 5_000;

export class RunClock {
  #readMs = performance.now();
  #runningMs = 0;
  suspendedMs = 0;

  constructor() {
    setInterval(() => this.nowMs(), TICK_MS).unref();
  }

  nowMs(): number {
    const gapMs = performance.now() - this.#readMs;
    this.#readMs += gapMs;
    if (gapMs > MAX_GAP_MS) this.suspendedMs += gapMs;
    else this.#runningMs += gapMs;
    return this.#runningMs;
  }
}
