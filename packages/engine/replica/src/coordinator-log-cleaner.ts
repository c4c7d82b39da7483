// Decides when this broker's replicas of the internal topics are compacted. A new coordinator replays its
// whole log, so leaders and followers keep these logs short, whatever their segment size.
//
// Contract: a log is compacted up to its end once it has doubled and has grown by `slackBytes`. This waits
// neither for the periodic checkpoint nor for the cleaning of other topics. Nothing else compacts these logs.

import { RetryTimer } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import { isCompacted, type CleanableRange } from '@tidemark/log';
import type { Partition } from './partition.ts';
import type { RetentionFloors } from './retention-floors.ts';

export interface CoordinatorLogLimits {
  /**
   * The growth that is worth a cleaning, in bytes. A cleaning costs a few dozen syncs, however little it
   * removes.
   */
  readonly slackBytes: number;
  /** The interval at which the sizes of the logs are checked, in ms. */
  readonly checkMs: number;
  /**
   * The time after which a log above `slackBytes` is cleaned although it has not doubled, in ms. A few small
   * tombstones can delete most of the state, and only a further cleaning removes the tombstones themselves.
   */
  readonly revisitMs: number;
  /** This cleaner's part of `log.cleaner.dedupe.buffer.size`, in bytes. */
  readonly dedupeBufferBytes: number;
}

export const defaultCoordinatorLogLimits: CoordinatorLogLimits = {
  slackBytes: 2 * 1024 * 1024,
  checkMs: 250,
  revisitMs: 300_000,
  dedupeBufferBytes: 16 * 1024 * 1024,
};

/** A log that cannot be cleaned at the moment skips up to this many checks. */
const MAX_SKIPPED_CHECKS = 32;

export interface CoordinatorLogCleanerOptions {
  readonly clock: Clock;
  readonly limits: CoordinatorLogLimits;
  readonly floors: RetentionFloors;
  /** Returns `log.cleaner.backoff.ms`, the interval at which the topics' own settings are applied. */
  readonly backoffMs: () => number;
  readonly onError: (cause: unknown, doing: string) => void;
}

/** What the cleaner remembers about a log. The times are on the monotonic clock. */
interface Progress {
  readonly retry: RetryTimer;
  revisitAtMs: number;
  /** The log end at which a cleaning has left nothing for the next one to remove. */
  settledEnd: number | undefined;
}

export class CoordinatorLogCleaner {
  readonly #options: CoordinatorLogCleanerOptions;
  readonly #progress = new WeakMap<Partition, Progress>();
  #settingsAppliedMs: number;

  constructor(options: CoordinatorLogCleanerOptions) {
    this.#options = options;
    this.#settingsAppliedMs = options.clock.monotonicMs();
  }

  /** Cleans each of the logs that are due once. Call it sequentially, every `checkMs`. */
  async run(partitions: readonly Partition[]): Promise<void> {
    const { clock, backoffMs, onError } = this.#options;
    const nowMs = clock.monotonicMs();
    const appliesSettings = nowMs >= this.#settingsAppliedMs + backoffMs();
    if (appliesSettings) this.#settingsAppliedMs = nowMs;
    for (const partition of partitions) {
      try {
        if (this.#isTooLong(partition, nowMs)) await this.#cleanToEnd(partition);
        else if (appliesSettings) await this.#cleanIf(partition, ({ isDue }) => isDue);
      } catch (cause) {
        onError(cause, `cleaning ${partition.log.name}`);
      }
    }
  }

  #isTooLong(partition: Partition, nowMs: number): boolean {
    const { slackBytes } = this.#options.limits;
    const log = partition.localLog;
    if (log.sizeBytes < slackBytes || !isCompacted(log.config) || log.uncleanable !== undefined) return false;
    const { retry, revisitAtMs, settledEnd } = this.#progressOf(partition);
    if (retry.isWaiting) return false;
    if (nowMs >= revisitAtMs && log.nextOffset !== settledEnd) return true;
    // A cleaning rewrites the whole log. Waiting until it has doubled keeps the cost of a record constant.
    return log.sizeFrom(log.firstDirtyOffset).estimatedBytes >= Math.max(slackBytes, log.sizeBytes / 2);
  }

  async #cleanToEnd(partition: Partition): Promise<void> {
    const { clock, limits } = this.#options;
    const log = partition.localLog;
    const progress = this.#progressOf(partition);
    const { nextOffset } = log;
    const wasClean = log.firstDirtyOffset === nextOffset;
    // The attempt fails if the disk is full, or if the dirty records are held or not committed yet.
    progress.retry.backOff();
    await log.prepareCleaning();
    if (!(await this.#cleanIf(partition, ({ dirtyRatio }) => wasClean || dirtyRatio > 0))) return;
    progress.retry.reset();
    progress.revisitAtMs = clock.monotonicMs() + limits.revisitMs;
    progress.settledEnd = wasClean && log.delayedPurges === 0 ? nextOffset : undefined;
  }

  /** Resolves with whether the log was cleaned. */
  async #cleanIf(partition: Partition, isWorthIt: (part: CleanableRange) => boolean): Promise<boolean> {
    const { clock, floors, limits } = this.#options;
    const log = partition.localLog;
    const part = await log.cleanablePart(clock.wallMs(), floors.removableEnd(partition, 'compaction'));
    if (part === undefined || !isWorthIt(part)) return false;
    return (await log.clean(part, clock.wallMs(), limits.dedupeBufferBytes)).type === 'cleaned';
  }

  #progressOf(partition: Partition): Progress {
    let progress = this.#progress.get(partition);
    if (progress === undefined) {
      const { clock, limits } = this.#options;
      progress = {
        retry: new RetryTimer(clock, { firstMs: limits.checkMs, maxMs: MAX_SKIPPED_CHECKS * limits.checkMs }),
        revisitAtMs: clock.monotonicMs() + limits.revisitMs,
        settledEnd: undefined,
      };
      this.#progress.set(partition, progress);
    }
    return progress;
  }
}
