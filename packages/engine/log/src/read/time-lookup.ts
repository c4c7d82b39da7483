// Finds offsets by time: the first record at or after a timestamp, and the record with the largest timestamp
// (Kafka's ListOffsets). Contract: the time index selects a position in one segment, a scan of batch headers
// finds the batch, and only that batch is decoded. Unwritten appends are ignored.

import { DiskError, TidemarkError } from '@tidemark/core';
import { batchLastOffset, batchMaxTimestamp, batchRecordCount } from '@tidemark/record';
import { storageError } from '../disk/disk-failure.ts';
import type { TimeIndex } from '../indexes/time-index.ts';
import { logClosedFailure, type LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { readFirstTimestamp } from '../segment/first-timestamp.ts';
import { BatchScanner } from '../segment/batch-scanner.ts';
import type { Segment } from '../segment/segment.ts';
import { findRecordByTime, largestRecordTime, type TimestampedOffset } from './record-time.ts';

/** Result of the last scan of a segment for its largest timestamp. */
interface ScannedSegment {
  readonly segment: Segment;
  readonly start: number;
  readonly truncations: number;
  readonly endOffset: number;
  readonly largest: number;
}

export class TimeLookup {
  readonly #context: LogContext;
  readonly #state: LogState;
  #scanned: ScannedSegment | undefined;

  constructor(context: LogContext, state: LogState) {
    this.#context = context;
    this.#state = state;
  }

  /** The first record in [`from`, `upTo`) with a timestamp at or after `timestampMs`. */
  atOrAfter(timestampMs: number, upTo: number, from: number): Promise<TimestampedOffset | undefined> {
    return this.#settled(() => this.#atOrAfter(timestampMs, upTo, from));
  }

  async #atOrAfter(timestampMs: number, upTo: number, first: number): Promise<TimestampedOffset | undefined> {
    const limit = Math.min(upTo, this.#state.writtenOffset);
    const isCandidate = (batch: Uint8Array): boolean => batchMaxTimestamp(batch) >= timestampMs;
    for (const segment of this.#state.segments.all()) {
      if (segment.baseOffset >= limit) break;
      const endOffset = this.#endOffsetOf(segment);
      if (endOffset <= this.#startFrom(first)) continue;
      if ((await this.largestTimestamp(segment)) < timestampMs) continue;
      const { times } = await this.#context.indexes.load(segment, endOffset);
      let from = Math.max(times.lookup(timestampMs), this.#startFrom(first));
      for (;;) {
        const batch = await this.#scan(segment, from, limit, isCandidate);
        if (batch === undefined) break;
        const { lookupBudget, codecs } = this.#context;
        const record = await lookupBudget.run(() =>
          findRecordByTime(batch, timestampMs, this.#startFrom(first), codecs),
        );
        if (record !== undefined) return record.offset < upTo ? record : undefined;
        // If the log starts inside this batch, the matching record may be below the log start offset.
        from = batchLastOffset(batch) + 1;
      }
    }
    return undefined;
  }

  /** The first record with the largest timestamp in [`from`, `upTo`) (KIP-734). */
  maximum(upTo: number, from: number): Promise<TimestampedOffset | undefined> {
    return this.#settled(() => this.#maximum(upTo, from));
  }

  async #maximum(upTo: number, from: number): Promise<TimestampedOffset | undefined> {
    const limit = Math.min(upTo, this.#state.writtenOffset);
    let largest = -1;
    for (const segment of this.#state.segments.all()) {
      if (segment.baseOffset >= limit || this.#endOffsetOf(segment) <= this.#startFrom(from)) continue;
      largest = Math.max(largest, await this.#largestBelow(segment, limit, from));
    }
    return largest < 0 ? undefined : this.#atOrAfter(largest, limit, from);
  }

  /**
   * Effective write time of the segment's youngest record, for retention and `min.compaction.lag.ms`: the
   * largest timestamp of the remaining records. Records without a timestamp count from the time they were
   * written. If it is unknown whether there are any, assumes so (see `learnUntimed`).
   */
  async newestTime(segment: Segment): Promise<number> {
    const { logStartOffset, writtenOffset } = this.#state;
    const largest =
      segment.baseOffset >= logStartOffset
        ? await this.largestTimestamp(segment)
        : await this.#largestBelow(segment, writtenOffset);
    if (largest >= 0 && segment.hasUntimed === false) return largest;
    return Math.max(largest, segment.writtenMs);
  }

  /**
   * Determines `hasUntimed` for segments from before the last start, by scanning them for records without a
   * timestamp. A segment is scanned only if the answer decides whether all its records count as older than
   * `beforeMs`. This can read whole segments, so the caller must not block other operations on the log
   * meanwhile. For an unreadable segment, the flag stays unknown.
   */
  async learnUntimed(beforeMs: number, fromOffset = 0): Promise<void> {
    for (const segment of this.#state.segments.all()) {
      if (this.#state.isReleased || this.#context.offline !== undefined) return;
      if (segment.sizeBytes === 0 || this.#endOffsetOf(segment) <= fromOffset) continue;
      if (segment.hasUntimed !== undefined || segment.writtenMs < beforeMs) continue;
      try {
        const largest = await this.largestTimestamp(segment);
        if (largest < 0 || largest >= beforeMs) return;
        const isUntimed = (batch: Uint8Array): boolean =>
          batchRecordCount(batch) > 0 && batchMaxTimestamp(batch) < 0;
        const { writtenOffset } = this.#state;
        const found = await this.#scan(segment, segment.baseOffset, writtenOffset, isUntimed);
        // Keep the flag if an append has set it during the scan.
        segment.hasUntimed ??= found !== undefined;
      } catch (error) {
        if (error instanceof DiskError || error instanceof TidemarkError) return;
        throw error;
      }
    }
  }

  /** The largest timestamp in the segment, including queued batches; -1 if there is none. */
  async largestTimestamp(segment: Segment): Promise<number> {
    if (segment.maxTimestamp !== undefined) return segment.maxTimestamp;
    const { times } = await this.#context.indexes.load(segment, this.#endOffsetOf(segment));
    return noteLargest(segment, times);
  }

  /** The largest timestamp of the segment's first batch; -1 if there is none. */
  async firstTimestamp(segment: Segment): Promise<number> {
    if (segment.firstTimestamp < 0) segment.firstTimestamp = await readFirstTimestamp(this.#context, segment);
    return segment.firstTimestamp;
  }

  /** Repeats the search if segments were cleaned, truncated or removed in the meantime. */
  async #settled(
    search: () => Promise<TimestampedOffset | undefined>,
  ): Promise<TimestampedOffset | undefined> {
    const state = this.#state;
    for (;;) {
      await state.truncation;
      if (state.isReleased) throw TidemarkError.from(logClosedFailure(state.name));
      const { truncations, logStartOffset } = state;
      const { first } = state.segments;
      try {
        const found = await search();
        const isPresent = found === undefined ? state.logStartOffset === logStartOffset : this.#isLeft(found);
        if (state.truncations === truncations && isPresent) return found;
      } catch (error) {
        if (state.truncations === truncations && state.segments.first === first) {
          throw error instanceof DiskError ? storageError(error) : error;
        }
      }
    }
  }

  #startFrom(offset: number): number {
    return Math.max(offset, this.#state.logStartOffset);
  }

  #isLeft({ offset }: TimestampedOffset): boolean {
    return offset >= this.#state.logStartOffset;
  }

  /**
   * The largest timestamp of records at or above `from` and the log start offset in batches that end below
   * `limit`; -1 if there is none.
   */
  async #largestBelow(segment: Segment, limit: number, from = 0): Promise<number> {
    const start = this.#startFrom(from);
    const largest = await this.largestTimestamp(segment);
    const lastOffset = segment.maxTimestampOffset;
    if (largest < 0) return -1;
    if (lastOffset < limit && segment.baseOffset >= start) return largest;
    if (lastOffset < limit && lastOffset >= start) {
      // The batch with the segment's largest timestamp is in range. Read it to confirm that the record is,
      // too, because the range may start inside that batch.
      const batch = await this.#scan(segment, lastOffset, limit, () => true);
      const { lookupBudget, codecs } = this.#context;
      if (
        batch !== undefined &&
        (await lookupBudget.run(() => largestRecordTime(batch, start, codecs))) === largest
      )
        return largest;
    }
    return this.#scanLargest(segment, start, limit);
  }

  /** Continues where the last scan of the segment ended, so that repeated requests do not read it again. */
  async #scanLargest(segment: Segment, start: number, limit: number): Promise<number> {
    const { truncations } = this.#state;
    const known = this.#scanned;
    const isKnown =
      known?.segment === segment &&
      known.start === start &&
      known.truncations === truncations &&
      known.endOffset <= limit;
    let largest = isKnown ? known.largest : -1;
    let endOffset = isKnown ? known.endOffset : Math.max(start, segment.baseOffset);
    await this.#scan(segment, endOffset, limit, (batch) => {
      if (batchLastOffset(batch) >= limit) return true;
      largest = Math.max(largest, largestRecordTime(batch, start, this.#context.codecs));
      endOffset = batchLastOffset(batch) + 1;
      return false;
    });
    this.#scanned = { segment, start, truncations, endOffset, largest };
    return largest;
  }

  #endOffsetOf(segment: Segment): number {
    const { segments, nextOffset } = this.#state;
    return segments.endOffsetOf(segments.floorIndex(segment.baseOffset), nextOffset);
  }

  /** Returns a copy of the first matching batch, starting with the one that contains `from`. */
  async #scan(
    segment: Segment,
    from: number,
    limit: number,
    passes: (batch: Uint8Array) => boolean,
  ): Promise<Uint8Array | undefined> {
    const { offsets } = await this.#context.indexes.load(segment, this.#endOffsetOf(segment));
    const position = offsets.lookup(from);
    const held = await this.#context.files.hold(segment.path);
    try {
      const options = { checkCrc: false, position, endOffset: limit };
      const scanner = new BatchScanner(held.file, segment.sizeBytes, options);
      for (;;) {
        if (this.#state.isReleased) throw TidemarkError.from(logClosedFailure(this.#state.name));
        const step = scanner.next();
        if (step === 'end') return undefined;
        if (step === 'corrupt') {
          this.#state.isDamageSuspected = true;
          const where = `${segment.path} at byte ${scanner.position}`;
          throw new TidemarkError('CORRUPT_MESSAGE', `The batch in ${where}: ${scanner.fault}.`);
        }
        if (step === 'fill') await scanner.fill();
        else {
          const { bytes, at } = scanner;
          if (batchLastOffset(bytes, at) < from) continue;
          const batch = bytes.subarray(at, at + scanner.sizeBytes);
          if (passes(batch)) return batch.slice();
        }
      }
    } finally {
      await held.release();
    }
  }
}

function noteLargest(segment: Segment, times: TimeIndex): number {
  // A truncation may have set `maxTimestamp` while the index was loading. That value is more accurate than
  // the index, so keep it.
  if (segment.maxTimestamp === undefined) {
    const last = times.count - 1;
    segment.maxTimestamp = last < 0 ? -1 : times.timestampAt(last);
    segment.maxTimestampOffset = last < 0 ? segment.baseOffset : times.offsetAt(last);
  }
  return segment.maxTimestamp;
}
