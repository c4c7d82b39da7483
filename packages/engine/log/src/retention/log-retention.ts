// Advances the log start offset and removes the segments below it. Contract: their producers are saved first.
// The new log start offset is durable before the first file is renamed, so that a crash never leaves a gap in
// the log. On a full disk it cannot be saved; then the segments are renamed one by one, with a sync after
// each. Files are removed `file.delete.delay.ms` after they were renamed.

import { NO_LIMIT } from '@tidemark/config';
import { confirmedTime, DiskError, invariant, TidemarkError, type Timer } from '@tidemark/core';
import { removeIfExists } from '../disk/atomic-file.ts';
import { DISK_FULL_MESSAGE, isDiskFull } from '../disk/disk-failure.ts';
import { hasRetention } from '../log-config.ts';
import type { LogContext } from '../log-context.ts';
import type { LogFiles } from '../log-files.ts';
import type { LogState } from '../log-state.ts';
import type { TimeLookup } from '../read/time-lookup.ts';
import { renameTransactionIndexes, renameToDeleted } from '../segment/segment-removal.ts';
import type { Segment } from '../segment/segment.ts';
import { isExpired, type RetentionLimits } from './retention.ts';

export interface ExpiredSegments {
  readonly sizeBytes: number;
  /** The end offset of the last expired segment; 0 if no segment has expired. */
  readonly endOffset: number;
}

export const NOTHING_EXPIRED: ExpiredSegments = { sizeBytes: 0, endOffset: 0 };

export class LogRetention {
  readonly #context: LogContext;
  readonly #state: LogState;
  readonly #times: TimeLookup;
  readonly #files: LogFiles;
  readonly #timers = new Set<Timer>();

  constructor(context: LogContext, state: LogState, times: TimeLookup, files: LogFiles) {
    this.#files = files;
    this.#context = context;
    this.#state = state;
    this.#times = times;
  }

  /**
   * Whether all segments, including the active one, have expired, or the active one has reached
   * `maxActiveMs`.
   */
  async isActiveExpired(nowMs: number, highWatermark: number): Promise<boolean> {
    const { segments, config } = this.#state;
    if (segments.active.sizeBytes === 0) return false;
    if (segments.active.ageMs(nowMs) > (config.maxActiveMs ?? NO_LIMIT)) return true;
    return (await this.#countExpired(nowMs, highWatermark)) === segments.count;
  }

  /**
   * Returns the size and end of the expired segments, without removing them. `limits` overrides the log's
   * retention settings. With `limits`, a segment expires by age only if both its newest record and its last
   * write are old enough.
   */
  async expiredSegments(
    nowMs: number,
    highWatermark: number,
    limits?: RetentionLimits,
  ): Promise<ExpiredSegments> {
    const count = await this.#countExpired(nowMs, highWatermark, limits);
    if (count === 0) return NOTHING_EXPIRED;
    const { segments, nextOffset } = this.#state;
    const expired = segments.all().slice(0, count);
    return {
      sizeBytes: expired.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      endOffset: segments.endOffsetOf(count - 1, nextOffset),
    };
  }

  /**
   * Removes expired segments and returns their number. Keeps the segments from `revertible()` on: while
   * writes are pending, a full disk can revert the log to that segment. Keeps the records from `keptFrom()`
   * on.
   */
  async run(
    nowMs: number,
    highWatermark: number,
    revertible: () => Segment | undefined,
    keptFrom: () => number,
  ): Promise<number> {
    const { segments } = this.#state;
    const expired = await this.#countExpired(nowMs, highWatermark);
    // This count is computed again after each await, so that it is current when the segments are removed. A
    // failed append that is queued later can revert the log only to the segment that is active at that time,
    // which is kept.
    const countRemovable = (endOffset: number): number => {
      const last = revertible() ?? segments.active;
      return Math.min(expired, segments.floorIndex(Math.min(last.baseOffset, keptFrom(), endOffset)));
    };
    let count = countRemovable(Infinity);
    for (let saved = 0; count > 0 && count !== saved;) {
      saved = count;
      count = countRemovable(await this.#files.saveProducersBelow(segments.at(count)!.baseOffset));
    }
    if (count <= 0) return 0;
    await this.#remove(count, segments.at(count)!.baseOffset);
    return count;
  }

  /** Advances the log start offset to `offset`. */
  async startAt(offset: number): Promise<void> {
    const { segments, syncedOffset, logStartOffset } = this.#state;
    if (offset <= logStartOffset) {
      // The offset may have been advanced while the disk was full. Nothing is written if it is already
      // durable.
      if (logStartOffset > 0) await this.#saveStart();
      return;
    }
    const bases = [segments.at(segments.floorIndex(offset))!.baseOffset];
    // If the log will start at its current end, save a producer snapshot there, too, because the next append
    // may begin a new segment at that offset.
    if (offset === this.#state.writtenOffset) bases.push(offset);
    for (const base of bases) {
      if ((await this.#files.saveProducersBelow(base)) < base)
        throw new TidemarkError('KAFKA_STORAGE_ERROR', DISK_FULL_MESSAGE);
    }
    let count = 0;
    while (count < segments.count - 1) {
      const endOffset = segments.at(count + 1)!.baseOffset;
      if (endOffset > offset || endOffset >= syncedOffset) break;
      count += 1;
    }
    const isDurable = await this.#remove(count, offset);
    // The disk was too full to save the log start offset, so try again. If this rejects, the caller knows
    // that the change may not survive a crash, and retries once there is free space.
    if (!isDurable) await this.#saveStart();
  }

  /** Cancels the delayed removal of renamed files. Recovery removes them when the log is opened again. */
  cancel(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }

  async #countExpired(nowMs: number, highWatermark: number, otherLimits?: RetentionLimits): Promise<number> {
    const { segments, config, logStartOffset, nextOffset } = this.#state;
    // A compacted log removes only segments below its start offset.
    const limits = hasRetention(config)
      ? (otherLimits ?? config)
      : { retentionMs: NO_LIMIT, retentionBytes: NO_LIMIT };
    let remainingBytes = segments.sizeBytes;
    let count = 0;
    for (const segment of segments.all()) segment.writtenBy(nowMs);
    for (const [index, segment] of segments.all().entries()) {
      const endOffset = segments.endOffsetOf(index, nextOffset);
      const isTimed = limits.retentionMs !== NO_LIMIT;
      const recordMs = isTimed ? await this.#times.newestTime(segment) : nowMs;
      const ownMs = config.isOffloaded === true ? Math.min(recordMs, segment.writtenMs) : recordMs;
      const newestMs = otherLimits === undefined ? ownMs : Math.max(recordMs, segment.writtenMs);
      const candidate = { sizeBytes: segment.sizeBytes, endOffset, newestMs };
      const confirmedMs = confirmedTime(this.#context.clock, nowMs, newestMs);
      const now = { nowMs: confirmedMs, logStartOffset, highWatermark, remainingBytes };
      // Compaction may have emptied a segment. It is removed together with the next expired one.
      if (segment.sizeBytes === 0 && segment !== segments.active) continue;
      if (segment.sizeBytes === 0 || !isExpired(candidate, limits, now)) break;
      remainingBytes -= segment.sizeBytes;
      count = index + 1;
    }
    return count;
  }

  /**
   * Advances the log start offset and removes the first `count` segments. Returns false if the disk was too
   * full to save the new log start offset.
   */
  async #remove(count: number, logStartOffset: number): Promise<boolean> {
    const { segments, epochs, tail } = this.#state;
    const { name, writtenOffset } = this.#state;
    invariant(logStartOffset <= writtenOffset, 'a log starts at or below its end', { name, logStartOffset });
    invariant(segments.at(count)!.baseOffset <= logStartOffset, 'removed segments are below the log start', {
      name,
    });
    this.#state.logStartOffset = Math.max(this.#state.logStartOffset, logStartOffset);
    tail.dropRemoved(this.#state.logStartOffset);
    epochs.truncateFromStart(this.#state.logStartOffset);
    let isDurable = true;
    try {
      await this.#saveStart();
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      // Continue without a saved log start offset, because retention must be able to free space on a full
      // disk.
      isDurable = false;
    }
    if (isDurable) await this.#rename(segments.removeFirst(count));
    else if (count > 0) await this.#removeOneByOne(count);
    if (count > 0) {
      this.#state.durableStartOffset = Math.max(this.#state.durableStartOffset, segments.first.baseOffset);
    }
    return isDurable;
  }

  /**
   * Removes segments when the new log start offset could not be saved. A crash can then leave any of them as
   * the first segment, so a producer snapshot is saved at each base offset before the preceding segment is
   * removed.
   */
  async #removeOneByOne(count: number): Promise<void> {
    const { segments, manifest } = this.#state;
    // Delete the manifest first. Otherwise recovery would report the removed segments that it lists as data
    // loss.
    await manifest.withdraw();
    for (let removed = 0; removed < count; removed++) {
      const { baseOffset } = segments.at(1)!;
      if ((await this.#files.saveProducersBelow(baseOffset)) < baseOffset) return;
      await this.#rename(segments.removeFirst(1));
    }
  }

  async #saveStart(): Promise<void> {
    const { name, logStartOffset } = this.#state;
    await this.#context.saveLogStart(name, logStartOffset);
    await this.#files.saveManifest();
    this.#state.durableStartOffset = logStartOffset;
  }

  async #rename(segments: readonly Segment[]): Promise<void> {
    if (segments.length === 0) return;
    const { disk } = this.#context;
    let paths: string[];
    try {
      paths = await renameToDeleted(this.#context, segments);
      await disk.syncDirectory(this.#state.directory);
      paths.push(...(await renameTransactionIndexes(disk, segments)));
    } catch (error) {
      if (error instanceof DiskError) this.#context.goOffline(error);
      throw error;
    }
    this.removeLater(paths);
  }

  /** Removes renamed files after `file.delete.delay.ms`. */
  removeLater(paths: readonly string[]): void {
    const { clock } = this.#context;
    const timer = clock.setTimer(this.#state.config.fileDeleteDelayMs, () => {
      this.#timers.delete(timer);
      void this.#removeFiles(paths);
    });
    this.#timers.add(timer);
  }

  async #removeFiles(paths: readonly string[]): Promise<void> {
    for (const path of paths) {
      try {
        await removeIfExists(this.#context.disk, path);
      } catch (error) {
        this.#context.warn(`${path} could not be removed. The next start retries it.`, error);
      }
    }
  }
}
