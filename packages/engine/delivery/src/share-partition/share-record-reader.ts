// Reads the log of a partition for one share group, and inspects the records if the group needs that.
//
// Contract: no read waits for the object store. A download must not delay other partitions of a fetch, or
// other requests of the group.

import type { Clock, Offset } from '@tidemark/core';
import { countRecords, type AcquiredRange, type SharePartition } from '@tidemark/queue';
import {
  readPartition,
  type Partition,
  type FetchOutcome,
  deliverableBatches,
  type LogRead,
  type ScanMeter,
} from '@tidemark/replica';
import { READ_BYTES } from '../scan/scan-records.ts';
import type { RecordInspector } from './record-inspector.ts';
import type { AcquireOptions } from './share-leader-types.ts';
import type { ShareGroupSettings } from './share-settings.ts';

export interface ShareRecordReaderOptions {
  readonly partition: Partition;
  readonly clock: Clock;
  readonly inspector: Pick<RecordInspector, 'inspect'>;
  /** The current settings of the group. */
  readonly settings: () => ShareGroupSettings;
  /**
   * Called when a download from the object store has ended, so that the read that needed it can be retried.
   */
  readonly onDownloaded: () => void;
  /**
   * Called after records were inspected, because inspection can turn a job into a dead letter, depending on
   * its per-job options.
   */
  readonly onInspected: () => void;
  readonly onDebouncedJob?: (() => void) | undefined;
}

/**
 * Time limit of one inspection pass, such as the search for urgent records that each fetch makes if
 * priorities are enabled.
 */
const LOOK_AHEAD_MS = 20;
const MIN_READ_BYTES = 16 * 1024;

export class ShareRecordReader {
  readonly #options: ShareRecordReaderOptions;
  /** Running downloads from the object store, keyed by the offset of the read that started them. */
  readonly #downloads = new Map<number, Promise<void>>();
  /** Average number of bytes read per record in the last delivery, used to size the next read. */
  #bytesPerRecord = Infinity;
  /** Number of records that the filter of the group passed over. */
  filteredCount = 0;

  constructor(options: ShareRecordReaderOptions) {
    this.#options = options;
  }

  get isCommitted(): boolean {
    return this.#options.settings().isolationLevel === 'read_committed';
  }

  /** The offset after the last record that the group may get. */
  get endOffset(): number {
    const { partition } = this.#options;
    return this.isCommitted ? partition.lastStableOffset : partition.highWatermark;
  }

  /** Whether the group may get the record, and no read of it is waiting for a download. */
  canRead(offset: number | undefined): offset is number {
    return offset !== undefined && offset < this.endOffset && !this.#downloads.has(offset);
  }

  /** Waits for the download of a deferred read. Resolves with false if there is none. */
  async awaitDownload(): Promise<boolean> {
    if (this.#downloads.size === 0) return false;
    await Promise.race(this.#downloads.values());
    return true;
  }

  /**
   * Reads the log from `firstOffset`. If the records must first be downloaded from the object store, it does
   * not wait, but returns an empty outcome with `download` set.
   */
  tryRead(
    records: SharePartition,
    firstOffset: number,
    maxBytes: number,
  ): FetchOutcome | Promise<FetchOutcome> {
    const { partition, settings } = this.#options;
    const reading = readPartition(partition, {
      offset: firstOffset as Offset,
      currentLeaderEpoch: undefined,
      isolationLevel: settings().isolationLevel,
      maxBytes,
      atLeastOne: true,
      mayDefer: true,
      nextNeeded: (offset) => records.jobs.next(undefined, offset),
    });
    return reading instanceof Promise
      ? reading.then((outcome) => this.#track(firstOffset, outcome))
      : this.#track(firstOffset, reading);
  }

  /**
   * How much to read for a delivery. A worker that takes one job of a long backlog must not make the broker
   * read a megabyte.
   */
  bytesFor({ maxBytes, maxRecords, isExact }: AcquireOptions): number {
    if (!isExact) return maxBytes;
    return Math.min(maxBytes, Math.max(MIN_READ_BYTES, Math.ceil(2 * maxRecords * this.#bytesPerRecord)));
  }

  /**
   * Updates the estimate of bytes per delivered record. It includes the bytes of locked or finished records
   * in between, so that the next read is large enough to get past such records.
   */
  delivered({ batches }: LogRead, acquired: readonly AcquiredRange[], maxRecords: number): void {
    const count = countRecords(acquired);
    const lastOffset = count < maxRecords ? Infinity : acquired.at(-1)!.lastOffset;
    let bytes = 0;
    for (const { firstOffset, from, to } of batches) if (firstOffset <= lastOffset) bytes += to - from;
    this.#bytesPerRecord = bytes / count;
  }

  /**
   * Applies the group's inspection rules, if it has any, to the records of a read. `meter` is charged only if
   * the group has a filter.
   */
  async inspect(records: SharePartition, read: LogRead, meter?: ScanMeter): Promise<void> {
    const { settings, inspector, onInspected, onDebouncedJob } = this.#options;
    const { rules } = settings();
    if (rules === undefined) return;
    const found = await inspector.inspect(records, rules, read, rules.filter && meter);
    this.filteredCount += found.filteredCount;
    if (found.hasDebouncedJob) onDebouncedJob?.();
    onInspected();
  }

  /**
   * If priorities are enabled, inspects further records, because a later record may have to be delivered
   * first. Returns the last read, which the caller can reuse.
   */
  lookAhead(records: SharePartition, meter?: ScanMeter, maxBytes = READ_BYTES): Promise<LogRead | undefined> {
    return this.#inspectWhile(
      () => this.#options.settings().rules?.agingMs !== undefined,
      records,
      maxBytes,
      meter,
    );
  }

  /**
   * Inspects records without a fetch. Records can expire only after inspection. A group with bindings also
   * finishes the records that do not match, so that retention can remove them.
   */
  async inspectInBackground(records: SharePartition): Promise<void> {
    const isNeeded = (): boolean => {
      const { rules } = this.#options.settings();
      if (rules?.isBound === true && records.window.inspectFrom === records.startOffset) return true;
      return (rules?.isBound === true || rules?.expiration !== undefined) && records.window.canInspectAhead;
    };
    await this.#inspectWhile(isNeeded, records);
  }

  /**
   * Inspects the records that the group has read before. This is needed after a change of the leader or of
   * the settings.
   */
  async inspectAgain(records: SharePartition): Promise<void> {
    await this.#inspectWhile(() => !records.isInspected, records);
  }

  /**
   * Inspects records up to `endOffset`. It may stop earlier, at its time limit or at a download, so that
   * fetches are not blocked for long.
   */
  async inspectTo(endOffset: number, records: SharePartition): Promise<void> {
    await this.#inspectWhile(() => (records.window.inspectFrom ?? Infinity) < endOffset, records);
  }

  #track(offset: number, outcome: FetchOutcome): FetchOutcome {
    const downloaded = outcome.download?.then(() => {
      this.#downloads.delete(offset);
      this.#options.onDownloaded();
    });
    if (downloaded !== undefined) this.#downloads.set(offset, downloaded);
    return outcome;
  }

  async #inspectWhile(
    isNeeded: () => boolean,
    records: SharePartition,
    maxBytes = READ_BYTES,
    meter?: ScanMeter,
  ): Promise<LogRead | undefined> {
    const { partition, clock } = this.#options;
    let read: LogRead | undefined;
    let endMs: number | undefined;
    while (isNeeded() && records.hasUninspectedBefore(this.endOffset)) {
      const nowMs = clock.monotonicMs();
      const offset = records.window.inspectFrom;
      if (nowMs >= (endMs ??= nowMs + LOOK_AHEAD_MS) || !this.canRead(offset)) break;
      const outcome = await this.tryRead(records, offset, maxBytes);
      records.logStartMoved(partition.log.logStartOffset);
      if (outcome.failure !== undefined || outcome.download !== undefined) return undefined;
      read = { firstOffset: offset, endOffset: outcome.nextOffset, batches: deliverableBatches(outcome) };
      await this.inspect(records, read, meter);
      if (records.window.inspectFrom === offset) break;
    }
    return read;
  }
}
