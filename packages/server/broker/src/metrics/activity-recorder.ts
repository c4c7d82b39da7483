// Keeps the throughput, latency and backlog of this broker for one hour in memory, for the charts of the
// console.
//
// Contract: it has no timer and no samples unless it is enabled. Samples are taken at multiples of the
// interval on the wall clock, so that those of different brokers can be added up.

import type { ActivityHistory, TrafficTotals } from '@tidemark/api';
import { withTimeout } from '@tidemark/async';
import type { Clock, Timer } from '@tidemark/core';
import type { ActivitySample } from '@tidemark/messages';
import { LATENCY_BOUNDS_SECONDS } from './latency-histogram.ts';

type Backlog = Pick<ActivitySample, 'consumerLag' | 'waitingJobs'>;

/** Totals since the start of the process. */
interface Counters extends TrafficTotals {
  readonly produceLatencyCounts: readonly number[];
}

export interface ActivitySources {
  readonly clock: Clock;
  readonly counters: () => Counters;
  readonly backlog: () => Promise<Backlog>;
  readonly onError: (cause: unknown) => void;
}

const INTERVAL_MS = 10_000;
const MAX_SAMPLES = 360;
const BACKLOG_TIMEOUT_MS = 3_000;
/**
 * Tolerance for assigning a sample to its interval. Timers follow the monotonic clock, so they can fire
 * slightly before the interval ends on the wall clock.
 */
const EARLY_MS = 100;
const UNKNOWN_BACKLOG: Backlog = { consumerLag: -1, waitingJobs: -1 };

const slotOf = (wallMs: number): number => Math.floor((wallMs + EARLY_MS) / INTERVAL_MS) * INTERVAL_MS;

export class ActivityRecorder implements ActivityHistory {
  readonly latencyBoundsMs = LATENCY_BOUNDS_SECONDS.map((seconds) => seconds * 1_000);
  readonly #sources: ActivitySources;
  #samples: readonly ActivitySample[] = [];
  #timer: Timer | undefined;
  #isMeasuringBacklog = false;

  constructor(sources: ActivitySources) {
    this.#sources = sources;
  }

  get intervalMs(): number {
    return this.#timer === undefined ? 0 : INTERVAL_MS;
  }

  get samples(): readonly ActivitySample[] {
    return this.#samples;
  }

  enable(): void {
    if (this.#timer === undefined) this.#beginInterval(this.#sources.counters());
  }

  disable(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#samples = [];
  }

  #beginInterval(before: Counters): void {
    const { clock, counters, onError } = this.#sources;
    const [beganMs, wallMs] = [clock.monotonicMs(), clock.wallMs()];
    this.#timer = clock.setTimer(slotOf(wallMs) + INTERVAL_MS - wallMs, () => {
      const after = counters();
      this.#beginInterval(after);
      this.#record(activityBetween(before, after, clock.monotonicMs() - beganMs)).catch(onError);
    });
  }

  async #record(activity: ActivitySample): Promise<void> {
    const { clock } = this.#sources;
    const timestampMs = slotOf(clock.wallMs());
    const backlog = await withTimeout(
      clock,
      BACKLOG_TIMEOUT_MS,
      () => this.#backlog(),
      () => UNKNOWN_BACKLOG,
    );
    if (this.#timer === undefined) return;
    // If the wall clock has been set back, drop the samples that are not older than the new one, to keep the
    // timestamps ascending.
    const earlier = this.#samples.filter((sample) => sample.timestampMs! < timestampMs);
    this.#samples = [...earlier, { timestampMs, ...activity, ...backlog }].slice(-MAX_SAMPLES);
  }

  /**
   * Measures the backlog, or reports it as unknown while the previous measurement is still running. This
   * keeps measurements from piling up when the disk hangs.
   */
  async #backlog(): Promise<Backlog> {
    if (this.#isMeasuringBacklog) return UNKNOWN_BACKLOG;
    this.#isMeasuringBacklog = true;
    return this.#sources.backlog().finally(() => (this.#isMeasuringBacklog = false));
  }
}

function activityBetween(before: Counters, after: Counters, elapsedMs: number): ActivitySample {
  const rate = (name: keyof TrafficTotals): number => (1_000 * (after[name] - before[name])) / elapsedMs;
  return {
    bytesInPerSecond: rate('bytesIn'),
    bytesOutPerSecond: rate('bytesOut'),
    recordsInPerSecond: rate('recordsIn'),
    recordsOutPerSecond: rate('recordsOut'),
    produceLatencyCounts: after.produceLatencyCounts.map(
      (count, at) => count - before.produceLatencyCounts[at]!,
    ),
  };
}
