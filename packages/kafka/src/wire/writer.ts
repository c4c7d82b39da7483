// Writes Kafka's primitive types. Record batches are not copied: the result is a list of buffers for one gathered write.

import { encodeUtf8 } from '@tidemark/core';
import { ZERO_UUID } from './reader.ts';

/** Smaller pieces are copied, because a gathered write has a cost per buffer. */
const MIN_SHARED_BYTES = 4096;
const FIRST_BYTES = 256;

/** Most strings are short names. Encoding them character by character is faster than a call of the encoder. */
function isShortAscii(text: string): boolean {
  if (text.length > 64) return false;
  for (let index = 0; index < text.length; index++) if (text.charCodeAt(index) >= 0x80) return false;
  return true;
}

export class WireWriter {
  readonly #done: Uint8Array[] = [];
  #doneBytes = 0;
  #buffer: Buffer;
  #from = 0;
  #at = 0;

  /** `first` is used until it is full. */
  constructor(first: Buffer = Buffer.allocUnsafe(FIRST_BYTES)) {
    this.#buffer = first;
  }

  /** Number of bytes written. */
  get length(): number {
    return this.#doneBytes + this.#at - this.#from;
  }

  #room(bytes: number): number {
    if (this.#at + bytes > this.#buffer.length) {
      this.#close();
      this.#buffer = Buffer.allocUnsafe(Math.max(bytes, 2 * this.#buffer.length));
      this.#from = 0;
      this.#at = 0;
    }
    const at = this.#at;
    this.#at += bytes;
    return at;
  }

  #close(): void {
    if (this.#at === this.#from) return;
    this.#done.push(this.#buffer.subarray(this.#from, this.#at));
    this.#doneBytes += this.#at - this.#from;
    this.#from = this.#at;
  }

  int8(value: number): void {
    const at = this.#room(1);
    this.#buffer.writeInt8(value, at);
  }

  int16(value: number): void {
    const at = this.#room(2);
    this.#buffer.writeInt16BE(value, at);
  }

  uint16(value: number): void {
    const at = this.#room(2);
    this.#buffer.writeUInt16BE(value, at);
  }

  int32(value: number): void {
    const at = this.#room(4);
    this.#buffer.writeInt32BE(value, at);
  }

  uint32(value: number): void {
    const at = this.#room(4);
    this.#buffer.writeUInt32BE(value, at);
  }

  int64(value: number): void {
    const at = this.#room(8);
    const high = Math.floor(value / 2 ** 32);
    this.#buffer.writeInt32BE(high, at);
    this.#buffer.writeUInt32BE(value - high * 2 ** 32, at + 4);
  }

  float64(value: number): void {
    const at = this.#room(8);
    this.#buffer.writeDoubleBE(value, at);
  }

  uvarint(value: number): void {
    let left = value;
    while (left >= 0x80) {
      const at = this.#room(1);
      this.#buffer[at] = (left % 0x80) + 0x80;
      left = Math.floor(left / 0x80);
    }
    const at = this.#room(1);
    this.#buffer[at] = left;
  }

  /** `text` has 22 characters of base64url, or none for the zero UUID. */
  uuid(text: string): void {
    const at = this.#room(16);
    const written = this.#buffer.write(text === '' ? ZERO_UUID : text, at, 16, 'base64url');
    if (written !== 16 || text.length > 22) throw new RangeError(`${JSON.stringify(text)} is not a UUID`);
  }

  /** Long `bytes` must not change until the message has been sent. */
  bytes(bytes: Uint8Array): void {
    if (bytes.length >= MIN_SHARED_BYTES) {
      this.#close();
      this.#done.push(bytes);
      this.#doneBytes += bytes.length;
      return;
    }
    const at = this.#room(bytes.length);
    this.#buffer.set(bytes, at);
  }

  /** `writeLength` writes the length in bytes. */
  string(text: string, writeLength: (writer: this, length: number) => void): void {
    if (!isShortAscii(text)) {
      const bytes = encodeUtf8(text);
      writeLength(this, bytes.length);
      this.bytes(bytes);
      return;
    }
    writeLength(this, text.length);
    const at = this.#room(text.length);
    for (let index = 0; index < text.length; index++) this.#buffer[at + index] = text.charCodeAt(index);
  }

  /** Appends everything that another writer has written. */
  append(other: WireWriter): void {
    for (const part of other.finish()) this.bytes(part);
  }

  /** Returns the message. Nothing may be written afterwards. */
  finish(): readonly Uint8Array[] {
    this.#close();
    return this.#done;
  }
}
