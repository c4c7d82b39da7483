// Reads the log of a partition for one share group, and inspects the records if the group needs that.
//
// Contract: no read waits for the object store. A download must not delay other partitions of a fetch, or other requests of the group.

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
  /** A read that was deferred will now return records or an error. */
  readonly onDownloaded: () => void;
  /** The policy of a job can make it a dead letter when it is inspected. */
  readonly onInspected: () => void;
}

/** With priorities, each request also looks for urgent records for this time, in ms. */
const LOOK_AHEAD_MS = 20;
const MIN_READ_BYTES = 16 * 1024;

export class ShareRecordReader {
  readonly #options: ShareRecordReaderOptions;
  /** By the offset of the deferred read. */
  readonly #downloads = new Map<number, Promise<void>>();
  /** In the last delivery. */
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

  /** Returns an empty outcome with `download` instead of waiting for it. */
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

  /** How much to read for a delivery. A worker that takes one job of a long backlog must not make the broker read a megabyte. */
  bytesFor({ maxBytes, maxRecords, isExact }: AcquireOptions): number {
    if (!isExact) return maxBytes;
    return Math.min(maxBytes, Math.max(MIN_READ_BYTES, Math.ceil(2 * maxRecords * this.#bytesPerRecord)));
  }

  /** Records that others hold or have finished count as bytes of the delivered ones, so that the next read reaches beyond them. */
  delivered({ batches }: LogRead, acquired: readonly AcquiredRange[], maxRecords: number): void {
    const count = countRecords(acquired);
    const lastOffset = count < maxRecords ? Infinity : acquired.at(-1)!.lastOffset;
    let bytes = 0;
    for (const { firstOffset, from, to } of batches) if (firstOffset <= lastOffset) bytes += to - from;
    this.#bytesPerRecord = bytes / count;
  }

  /** Does nothing for groups that get all records. Only groups with a filter are charged. */
  async inspect(records: SharePartition, read: LogRead, meter?: ScanMeter): Promise<void> {
    const { settings, inspector, onInspected } = this.#options;
    const { rules } = settings();
    if (rules === undefined) return;
    this.filteredCount += await inspector.inspect(records, rules, read, rules.filter && meter);
    onInspected();
  }

  /** With priorities, later records may have to be delivered first. Returns what it has read last. */
  lookAhead(records: SharePartition, meter?: ScanMeter, maxBytes = READ_BYTES): Promise<LogRead | undefined> {
    return this.#inspectWhile(
      () => this.#options.settings().rules?.agingMs !== undefined,
      records,
      maxBytes,
      meter,
    );
  }

  /** Records expire only after they were inspected. A bound group also finishes those that it does not get, so that retention can remove them. */
  async inspectInBackground(records: SharePartition): Promise<void> {
    const isNeeded = (): boolean => {
      const { rules } = this.#options.settings();
      if (rules?.isBound === true && records.window.inspectFrom === records.startOffset) return true;
      return (rules?.isBound === true || rules?.expiration !== undefined) && records.window.canInspectAhead;
    };
    await this.#inspectWhile(isNeeded, records);
  }

  /** After a change of the leader or the settings, the records that the group has read before. */
  async inspectAgain(records: SharePartition): Promise<void> {
    await this.#inspectWhile(() => !records.isInspected, records);
  }

  /** May end earlier, so that members do not wait. */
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
