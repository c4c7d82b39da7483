// Sends the progress and log lines of one attempt, at a rate that brokers allow. Only the latest progress
// value is sent. Anything unsent at the end of the attempt is attached to the final acknowledgement.
import type { Clock, Timer } from '@tidemark/core';
import { JOB_LIMITS, ReportLimits } from '@tidemark/record';

export interface JobReport {
  /** The progress value, encoded as JSON. */
  readonly progress?: Uint8Array | undefined;
  readonly logs?: readonly string[] | undefined;
}

const INTERVAL_MS = 2 * JOB_LIMITS.progressIntervalMs;
/**
 * The longest log line that surely fits the brokers' byte limit. A UTF-16 code unit takes up to 3 bytes in
 * UTF-8.
 */
const MAX_LINE_LENGTH = Math.floor(JOB_LIMITS.logLineBytes / 3);

export class JobReporter {
  readonly #clock: Clock;
  readonly #send: (report: JobReport) => Promise<unknown>;
  readonly #limits = new ReportLimits();
  #progress: Uint8Array | undefined;
  #logs: string[] = [];
  #timer: Timer | undefined;
  #nextAtMs = 0;
  #hasEnded = false;

  /** `send` must not reject. */
  constructor(clock: Clock, send: (report: JobReport) => Promise<unknown>) {
    this.#clock = clock;
    this.#send = send;
  }

  add({ progress = this.#progress, logs = [] }: JobReport): void {
    if (this.#hasEnded) return;
    this.#progress = progress;
    this.#logs.push(...this.#limits.admitLines(logs.map((line) => line.slice(0, MAX_LINE_LENGTH))));
    if (this.#progress === undefined && this.#logs.length === 0) return;
    const delayMs = Math.max(0, Math.ceil(this.#nextAtMs - this.#clock.monotonicMs()));
    this.#timer ??= this.#clock.setTimer(delayMs, () => void this.#flush());
  }

  /**
   * Stops reporting, and returns the progress and log lines that were not sent. Later calls of `add` are
   * ignored.
   */
  end(): JobReport {
    this.#hasEnded = true;
    this.#timer?.cancel();
    return this.#take();
  }

  async #flush(): Promise<void> {
    await this.#send(this.#take());
    this.#nextAtMs = this.#clock.monotonicMs() + INTERVAL_MS;
    this.#timer = undefined;
    this.add({});
  }

  #take(): JobReport {
    const report = { progress: this.#progress, logs: this.#logs };
    this.#progress = undefined;
    this.#logs = [];
    return report;
  }
}
