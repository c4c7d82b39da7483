// Reads the encodings that Avro and Protobuf share. It checks each length, and never allocates memory for
// one.

import { DecodeError } from './decode-error.ts';

export class WireReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor({ buffer, byteOffset, length }: Uint8Array) {
    this.#bytes = Buffer.from(buffer, byteOffset, length);
  }

  get remainingBytes(): number {
    return this.#bytes.length - this.#at;
  }

  take(length: number | bigint): Buffer {
    if (length < 0 || length > this.remainingBytes)
      throw mismatch(`a field needs ${length} bytes, but ${this.remainingBytes} are left`);
    return this.#bytes.subarray(this.#at, (this.#at += Number(length)));
  }

  varint(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 64n; shift += 7n) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) throw mismatch('it ends within a number');
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    throw mismatch('a number has more than 64 bits');
  }

  /** The next varint, still encoded. */
  varintBytes(): Buffer {
    const from = this.#at;
    this.varint();
    return this.#bytes.subarray(from, this.#at);
  }

  zigzag(): bigint {
    const value = this.varint();
    return (value >> 1n) ^ -(value & 1n);
  }
}

export const mismatch = (cause: string): DecodeError =>
  new DecodeError(`The payload does not match its schema: ${cause}.`);
