// Measures the memory that records keep from being freed. A record is a view of its whole decompressed batch, which can be much larger.

import type { ConsumerRecord } from '@tidemark/client';

export type RetainedRecord = Pick<ConsumerRecord<unknown, unknown>, 'headers' | 'keyBytes' | 'valueBytes'>;

export class RetainedMemory {
  readonly #records = new Map<ArrayBufferLike, number>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  hold(record: RetainedRecord): void {
    const buffer = bufferOf(record);
    if (buffer === undefined) return;
    const others = this.#records.get(buffer) ?? 0;
    if (others === 0) this.#bytes += buffer.byteLength;
    this.#records.set(buffer, others + 1);
  }

  /** Must be called once for each record that was held. */
  release(record: RetainedRecord): void {
    const buffer = bufferOf(record);
    if (buffer === undefined) return;
    const others = this.#records.get(buffer)! - 1;
    if (others > 0) this.#records.set(buffer, others);
    else {
      this.#records.delete(buffer);
      this.#bytes -= buffer.byteLength;
    }
  }
}

/** All parts of a record are in the same batch. */
const bufferOf = ({ headers, keyBytes, valueBytes }: RetainedRecord): ArrayBufferLike | undefined =>
  (valueBytes ?? keyBytes ?? headers.find(({ value }) => value !== null)?.value)?.buffer;
