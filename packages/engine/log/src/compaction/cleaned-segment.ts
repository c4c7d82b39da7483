// Writes the segment that replaces a group of old ones, batch by batch through one buffer. Contract: the file
// has the suffix `.cleaned` until `finish`, which syncs it. An existing file of that name is left over from a
// crash and overwritten.

import { TidemarkError, type DiskFile } from '@tidemark/core';
import { batchLastOffset, batchMaxTimestamp, batchRecordCount } from '@tidemark/record';
import { removeIfExists } from '../disk/atomic-file.ts';
import { writeFully } from '../disk/write-fully.ts';
import type { LogContext } from '../log-context.ts';
import type { LogState } from '../log-state.ts';
import { CLEANED_SUFFIX } from '../disk/segment-files.ts';
import { MAX_SEGMENT_BYTES, newSegment, type Segment } from '../segment/segment.ts';

const WRITE_BYTES = 1024 * 1024;

/**
 * Returns an empty segment, still without a file, that can replace `old`. It inherits their times. Otherwise
 * every cleaning would extend the retention of its records.
 */
export function replacementFor(state: LogState, old: readonly Segment[]): Segment {
  const segment = newSegment(state, old[0]!.baseOffset, old[0]!.createdMs);
  segment.writtenMs = Math.max(...old.map(({ writtenMs }) => writtenMs));
  return segment;
}

export class CleanedSegment {
  readonly segment: Segment;
  readonly #context: LogContext;
  readonly #file: DiskFile;
  readonly #buffer: Uint8Array;
  #filled = 0;
  #position = 0;

  private constructor(context: LogContext, segment: Segment, file: DiskFile, bufferBytes: number) {
    this.#context = context;
    this.segment = segment;
    this.#file = file;
    this.#buffer = new Uint8Array(bufferBytes);
  }

  /** Creates the file of `segment`, which comes from `replacementFor(state, old)`. */
  static async begin(
    context: LogContext,
    segment: Segment,
    old: readonly Segment[],
  ): Promise<CleanedSegment> {
    const file = await context.disk.open(segment.path + CLEANED_SUFFIX, 'create');
    segment.isCreated = true;
    try {
      await file.truncate(0);
    } catch (error) {
      await file.close();
      throw error;
    }
    const oldBytes = old.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return new CleanedSegment(context, segment, file, Math.min(WRITE_BYTES, oldBytes));
  }

  /**
   * Counts the batch and copies it into the buffer. Returns false if the buffer is full; the caller must then
   * pass the batch to `flush`.
   */
  add(batch: Uint8Array): boolean {
    const { segment } = this;
    if (segment.sizeBytes + batch.length > MAX_SEGMENT_BYTES) {
      const message = `The compacted segment ${segment.path} would exceed ${MAX_SEGMENT_BYTES} bytes.`;
      throw new TidemarkError('RECORD_LIST_TOO_LARGE', message);
    }
    const timestamp = batchMaxTimestamp(batch);
    segment.account(batchLastOffset(batch), timestamp, batch.length, batchRecordCount(batch));
    if (this.#filled + batch.length > this.#buffer.length) return false;
    this.#buffer.set(batch, this.#filled);
    this.#filled += batch.length;
    return true;
  }

  /** Writes the buffered batches and then `batch`. */
  async flush(batch?: Uint8Array): Promise<void> {
    const parts: Uint8Array[] = [this.#buffer.subarray(0, this.#filled)];
    if (batch !== undefined) parts.push(batch);
    const bytes = parts.reduce((sum, part) => sum + part.length, 0);
    if (bytes === 0) return;
    this.#context.space.chargeSpare(this.#file.path, this.#position, bytes);
    await writeFully(
      this.#file,
      parts.filter((part) => part.length > 0),
      this.#position,
    );
    this.#position += bytes;
    this.#filled = 0;
  }

  /** Resolves when everything is on disk. */
  async finish(): Promise<void> {
    await this.flush();
    const { segment } = this;
    segment.finishTimeIndex();
    await this.#context.disk.setModified(segment.path + CLEANED_SUFFIX, segment.writtenMs);
    await this.#file.sync();
    await this.#file.close();
  }

  async abandon(): Promise<void> {
    this.#context.space.refund(this.#position);
    await this.#file.close();
    await removeIfExists(this.#context.disk, this.segment.path + CLEANED_SUFFIX);
  }
}
