// Slows posts down while the receiver is failing, so that an outage does not use up the attempts of all jobs.
// While the breaker is open, one post at a time probes the receiver, after a pause that doubles.
import { BACKOFF, RetryTimer } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import type { ReceiverHealth } from './verdict.ts';

/**
 * - `post` and `probe`: post the job, and then call `report`.
 * - `wait`: call `changed`, and then return the job to the queue.
 * - `yield`: postpone the job, so that a job with all its attempts left becomes the next probe.
 */
export type Admission = 'post' | 'probe' | 'wait' | 'yield';

/** The breaker opens when this many different jobs have failed in a row. */
const FAILED_JOBS = 5;
/** How long a probe is reserved for the new jobs that have waited. Another worker may have taken them. */
const NEW_JOBS_MS = 10_000;

export class CircuitBreaker {
  readonly #clock: Clock;
  readonly #pause: RetryTimer;
  readonly #onChange: (isOpen: boolean) => void;
  readonly #failedJobs = new Set<string>();
  #isOpen = false;
  #isProbing = false;
  /** Until this monotonic time, a job that has waited for its first attempt is expected back. */
  #newJobsUntilMs = -Infinity;
  readonly #waiting = new Set<() => void>();

  /** `onChange` is called when the breaker opens or closes. */
  constructor(clock: Clock, maxPauseMs: number, onChange: (isOpen: boolean) => void) {
    this.#clock = clock;
    this.#onChange = onChange;
    this.#pause = new RetryTimer(clock, { ...BACKOFF.restart, maxMs: maxPauseMs }, () => this.#wake());
  }

  /** `attempt` counts from 1. */
  admit(attempt: number): Admission {
    if (!this.#isOpen) return 'post';
    const isPaused = this.#isProbing || this.#pause.isWaiting;
    // A queue delivers its oldest jobs first. So retries would get all probes, and fail until they are dead.
    // If they fail for reasons of their own, they would also keep the breaker open.
    if (attempt > 1 && this.#clock.monotonicMs() < this.#newJobsUntilMs) return 'yield';
    if (isPaused) {
      if (attempt > 1) return 'yield';
      this.#newJobsUntilMs = this.#clock.monotonicMs() + this.#pause.remainingMs + NEW_JOBS_MS;
      return 'wait';
    }
    this.#isProbing = true;
    return 'probe';
  }

  /** Resolves when a job may be admitted, after `timeoutMs`, or when `signal` is aborted. */
  changed(timeoutMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal.removeEventListener('abort', end);
        this.#waiting.delete(end);
        resolve();
      };
      const timer = this.#clock.setTimer(timeoutMs, end);
      signal.addEventListener('abort', end);
      this.#waiting.add(end);
    });
  }

  report(admission: 'post' | 'probe', jobId: string, health: ReceiverHealth): void {
    if (admission === 'probe') this.#isProbing = false;
    const wasOpen = this.#isOpen;
    if (health === 'working') {
      this.#isOpen = false;
      this.#failedJobs.clear();
      this.#pause.reset();
      if (wasOpen) this.#wake();
    } else {
      this.#isOpen ||= health === 'unreachable' || this.#failedJobs.add(jobId).size >= FAILED_JOBS;
      if (this.#isOpen) this.#pause.backOff();
    }
    if (this.#isOpen !== wasOpen) this.#onChange(this.#isOpen);
  }

  /** Ends all waits. */
  close(): void {
    this.#pause.close();
    this.#wake();
  }

  #wake(): void {
    for (const end of this.#waiting) end();
  }
}
