// Measures the memory that records keep from being freed. A record is a view of its whole decompressed batch,
// which can be much larger.

import type { ConsumerRecord } from '@tidemark/client';

export type RetainedRecord = Pick<ConsumerRecord<unknown, unknown>, 'headers' | 'keyBytes' | 'valueBytes'>;

export class RetainedMemory {
  readonly #records = new Map<ArrayBufferLike, number>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  retain(record: RetainedRecord): void {
    const buffer = batchBuffer(record);
    if (buffer === undefined) return;
    const others = this.#records.get(buffer) ?? 0;
    if (others === 0) this.#bytes += buffer.byteLength;
    this.#records.set(buffer, others + 1);
  }

  /**
   * Stops counting a record, and stops counting its batch if no other held record uses it. Call this method
   * once for each call of `retain`.
   */
  release(record: RetainedRecord): void {
    const buffer = batchBuffer(record);
    if (buffer === undefined) return;
    const others = this.#records.get(buffer)! - 1;
    if (others > 0) this.#records.set(buffer, others);
    else {
      this.#records.delete(buffer);
      this.#bytes -= buffer.byteLength;
    }
  }
}

/**
 * Returns the buffer of the batch that contains the record. The key, value and headers are all views into
 * that buffer, so any of them identifies it.
 */
const batchBuffer = ({ headers, keyBytes, valueBytes }: RetainedRecord): ArrayBufferLike | undefined =>
  (valueBytes ?? keyBytes ?? headers.find(({ value }) => value !== null)?.value)?.buffer;
