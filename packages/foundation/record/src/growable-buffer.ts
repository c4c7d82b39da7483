// Collects varints and fields of records in a buffer that grows.

import { writeVarint } from './varint.ts';

const MAX_VARINT_BYTES = 5;

export class GrowableBuffer {
  #bytes = new Uint8Array(64);
  #size = 0;

  get written(): Uint8Array {
    return this.#bytes.subarray(0, this.#size);
  }

  varint(value: number): void {
    this.#reserve(MAX_VARINT_BYTES);
    this.#size = writeVarint(this.#bytes, this.#size, value);
  }

  /** Writes the length, which is -1 for null, and the bytes. */
  field(source: Uint8Array, at: number, length: number): void {
    this.varint(length);
    this.#reserve(length);
    for (let index = 0; index < length; index++) this.#bytes[this.#size++] = source[at + index]!;
  }

  #reserve(length: number): void {
    if (this.#size + length <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(this.#size + length, 2 * this.#bytes.length));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}
