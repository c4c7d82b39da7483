// The checksum of a record's content in a receipt: the CRC-32 (as in zlib) of key, value and headers. Each
// field is preceded by its length, so that moving bytes between fields changes the checksum. Timestamp and
// offset are excluded, because the broker can set them. The checksum detects errors, not manipulation. Two
// different records have the same one with a probability of 2^-32.
import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import type { HeaderView } from '../records/record-view.ts';

const NULL_LENGTH = 0xffffffff;

export class RecordChecksum {
  readonly #length = Buffer.alloc(4);

  /**
   * Covers the int32 key length, the key, the int32 value length, the value, the int32 number of headers, and
   * the name and value of each header in the same form.
   */
  of(key: Uint8Array | null, value: Uint8Array | null, headers: readonly HeaderView[]): number {
    let sum = this.#bytes(0, key);
    sum = this.#bytes(sum, value);
    sum = this.#count(sum, headers.length);
    for (const header of headers) {
      sum = this.#bytes(sum, Buffer.from(header.key, 'utf8'));
      sum = this.#bytes(sum, header.value);
    }
    return sum;
  }

  #bytes(sum: number, bytes: Uint8Array | null): number {
    // Null has the length -1, as in Kafka's protocol.
    const counted = this.#count(sum, bytes === null ? NULL_LENGTH : bytes.length);
    return bytes === null || bytes.length === 0 ? counted : crc32(bytes, counted);
  }

  #count(sum: number, count: number): number {
    this.#length.writeUInt32BE(count);
    return crc32(this.#length, sum);
  }
}
