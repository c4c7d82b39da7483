// Iterates over the batches of a log file from a position on, with large sequential reads into one reused
// buffer. Contract: no allocation per batch. After `next` returns 'batch', the getters describe the batch
// until the next call. After 'fill', the caller awaits `fill()` and calls `next` again. 'end' means a valid
// end, and 'corrupt' sets `fault`.

import type { DiskFile } from '@tidemark/core';
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchCrcIsValid,
  batchLastOffsetDelta,
  batchMagic,
  batchSizeBytes,
} from '@tidemark/record';
import { MAX_BATCH_BYTES } from '../log-config.ts';
import { readFully } from '../disk/write-fully.ts';

export const SCAN_BUFFER_BYTES = 1024 * 1024;

export type ScanStep = 'batch' | 'fill' | 'end' | 'corrupt';

export interface ScanOptions {
  readonly position?: number;
  /** Whether to check the CRC of each batch. This requires reading all its bytes. */
  readonly checkCrc: boolean;
  /**
   * Minimum base offset of the first batch. Later batches must begin at or above the end of the previous one.
   * Gaps left by compaction are allowed.
   */
  readonly expectedOffset?: number | undefined;
  /** Stops before the first batch that begins at or above this offset. */
  readonly endOffset?: number | undefined;
  /** A buffer to reuse. */
  readonly buffer?: Uint8Array | undefined;
}

export class BatchScanner {
  readonly #file: DiskFile;
  readonly #endPosition: number;
  readonly #checkCrc: boolean;
  readonly #endOffset: number;
  #expectedOffset: number | undefined;
  #buffer: Uint8Array;
  /** File position of the first byte in the buffer, and the number of filled bytes. */
  #bufferPosition: number;
  #filled = 0;
  #readBytes = 0;
  #wanted = 0;
  #at = 0;
  #size = 0;
  #fault = '';

  constructor(file: DiskFile, endPosition: number, options: ScanOptions) {
    this.#file = file;
    this.#endPosition = endPosition;
    this.#checkCrc = options.checkCrc;
    this.#expectedOffset = options.expectedOffset;
    this.#endOffset = options.endOffset ?? Infinity;
    this.#bufferPosition = options.position ?? 0;
    const size = Math.min(
      SCAN_BUFFER_BYTES,
      Math.max(endPosition - this.#bufferPosition, BATCH_HEADER_BYTES),
    );
    this.#buffer = options.buffer ?? new Uint8Array(size);
  }

  /** The buffer that contains the current batch, starting at `at`. */
  get bytes(): Uint8Array {
    return this.#buffer;
  }

  get at(): number {
    return this.#at;
  }

  get sizeBytes(): number {
    return this.#size;
  }

  /** File position of the current batch, or where the scan stopped. */
  get position(): number {
    return this.#bufferPosition + this.#at;
  }

  /** Description of the error after 'corrupt'. */
  get fault(): string {
    return this.#fault;
  }

  /** The buffer, for reuse by another scanner. */
  get buffer(): Uint8Array {
    return this.#buffer;
  }

  next(): ScanStep {
    this.#at += this.#size;
    this.#size = 0;
    const remaining = this.#endPosition - this.position;
    if (remaining === 0) return 'end';
    if (this.#expectedOffset !== undefined && this.#expectedOffset >= this.#endOffset) return 'end';
    if (remaining < BATCH_HEADER_BYTES)
      return this.#corrupt(`${remaining} bytes are left, less than a header`);
    if (this.#filled - this.#at < BATCH_HEADER_BYTES) return this.#fillFor(BATCH_HEADER_BYTES);
    const size = batchSizeBytes(this.#buffer, this.#at);
    if (size < BATCH_HEADER_BYTES || size > MAX_BATCH_BYTES)
      return this.#corrupt(`its length is ${size} bytes`);
    if (size > remaining) return this.#corrupt(`its length is ${size} bytes, but ${remaining} are left`);
    if (this.#filled - this.#at < size) return this.#fillFor(size);
    const fault = this.#faultOf(size);
    if (fault !== '') return this.#corrupt(fault);
    this.#expectedOffset =
      batchBaseOffset(this.#buffer, this.#at) + batchLastOffsetDelta(this.#buffer, this.#at) + 1;
    this.#size = size;
    return 'batch';
  }

  /**
   * After 'corrupt': skips the batch if its length and offsets are valid and only its content is corrupt.
   * Returns whether it did.
   */
  skipCorrupt(): boolean {
    const remaining = this.#endPosition - this.position;
    if (remaining < BATCH_HEADER_BYTES || this.#filled - this.#at < BATCH_HEADER_BYTES) return false;
    const size = batchSizeBytes(this.#buffer, this.#at);
    if (size < BATCH_HEADER_BYTES || size > remaining || this.#filled - this.#at < size) return false;
    if (this.#offsetFault() !== '') return false;
    // Skip only if the offsets are contiguous. With a gap, a corrupt header could lead to any position.
    const baseOffset = batchBaseOffset(this.#buffer, this.#at);
    if (this.#expectedOffset !== undefined && baseOffset !== this.#expectedOffset) return false;
    this.#expectedOffset =
      batchBaseOffset(this.#buffer, this.#at) + batchLastOffsetDelta(this.#buffer, this.#at) + 1;
    this.#size = size;
    return true;
  }

  /** Number of bytes read by the last `fill`. */
  get filledBytes(): number {
    return this.#readBytes;
  }

  /** Reads more data after 'fill'. */
  async fill(): Promise<void> {
    const kept = this.#filled - this.#at;
    if (this.#wanted > this.#buffer.length) {
      const larger = new Uint8Array(this.#wanted);
      larger.set(this.#buffer.subarray(this.#at, this.#filled));
      this.#buffer = larger;
    } else this.#buffer.copyWithin(0, this.#at, this.#filled);
    this.#bufferPosition += this.#at;
    this.#at = 0;
    this.#filled = kept;
    const freeBytes = Math.min(this.#buffer.length - kept, this.#endPosition - this.#bufferPosition - kept);
    const read = await readFully(
      this.#file,
      this.#buffer.subarray(kept, kept + freeBytes),
      this.#bufferPosition + kept,
    );
    this.#filled += read;
    this.#readBytes = read;
    // If the file is shorter than expected, pad the buffer with zeros, which are not a valid batch header.
    if (read < freeBytes) this.#buffer.fill(0, kept + read, kept + freeBytes);
    this.#filled = kept + freeBytes;
  }

  #fillFor(bytes: number): 'fill' {
    this.#wanted = bytes;
    return 'fill';
  }

  #faultOf(size: number): string {
    const magic = batchMagic(this.#buffer, this.#at);
    if (magic !== 2) return `its magic is ${magic}, not 2`;
    const fault = this.#offsetFault();
    if (fault !== '') return fault;
    if (this.#checkCrc && !batchCrcIsValid(this.#buffer, this.#at)) {
      return `its CRC does not match its ${size} bytes`;
    }
    return '';
  }

  #offsetFault(): string {
    const baseOffset = batchBaseOffset(this.#buffer, this.#at);
    const delta = batchLastOffsetDelta(this.#buffer, this.#at);
    if (delta < 0) return `its last offset delta is ${delta}`;
    if (!Number.isSafeInteger(baseOffset) || baseOffset < 0) return 'its base offset is out of range';
    if (this.#expectedOffset !== undefined && baseOffset < this.#expectedOffset) {
      return `its base offset is ${baseOffset}, below ${this.#expectedOffset}`;
    }
    return '';
  }

  #corrupt(fault: string): 'corrupt' {
    this.#fault = fault;
    return 'corrupt';
  }
}
