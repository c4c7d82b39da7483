// Writes Kafka's primitive types. Record batches are not copied: the result is a list of buffers for one
// gathered write.

import { encodeUtf8, writeInt16, writeInt32, writeUuid } from '@tidemark/core';
import { ZERO_UUID } from './reader.ts';

/** Smaller pieces are copied, because a gathered write has a cost per buffer. */
const MIN_SHARED_BYTES = 4096;
/** V8 keeps typed arrays up to this size on its own heap, where they are cheap. */
const FIRST_BYTES = 64;
const MIN_NEXT_BYTES = 512;

/** The maximum length of a string in versions that are not flexible, in bytes of UTF-8. */
export const MAX_STRING_BYTES = 2 ** 15 - 1;

/** Whether a string is too long for an int16 length. */
export function exceedsMaxStringBytes(text: string): boolean {
  // A code unit takes at most three bytes, so most strings need not be encoded.
  return text.length * 3 > MAX_STRING_BYTES && encodeUtf8(text).length > MAX_STRING_BYTES;
}

function outOfRange(value: number): never {
  throw new RangeError(`${value} is outside the range of its field`);
}

const inRange = (value: number, min: number, max: number): number =>
  value < min || value > max ? outOfRange(value) : value;

const newBytes = (sizeBytes: number): Uint8Array => new Uint8Array(sizeBytes);

/**
 * Most strings are short names. Encoding them character by character is faster than a call of the encoder.
 */
function isShortAscii(text: string): boolean {
  if (text.length > 64) return false;
  for (let index = 0; index < text.length; index++) if (text.charCodeAt(index) >= 0x80) return false;
  return true;
}

export class WireWriter {
  readonly #done: Uint8Array[] = [];
  #doneBytes = 0;
  readonly #allocate: typeof newBytes;
  #buffer: Uint8Array;
  #from = 0;
  #at = 0;

  /** `first` is used until it is full. Further buffers come from `allocate`, which need not clear them. */
  constructor(allocate = newBytes, first = allocate(FIRST_BYTES)) {
    this.#allocate = allocate;
    this.#buffer = first;
  }

  /** Number of bytes written. */
  get length(): number {
    return this.#doneBytes + this.#at - this.#from;
  }

  #reserve(bytes: number): number {
    if (this.#at + bytes > this.#buffer.length) this.#grow(bytes);
    const at = this.#at;
    this.#at += bytes;
    return at;
  }

  /** Separate from `#reserve`, which must stay small enough to be inlined. */
  #grow(bytes: number): void {
    this.#close();
    this.#buffer = this.#allocate(Math.max(bytes, MIN_NEXT_BYTES, 2 * this.#buffer.length));
    this.#from = 0;
    this.#at = 0;
  }

  #close(): void {
    if (this.#at === this.#from) return;
    this.#done.push(this.#buffer.subarray(this.#from, this.#at));
    this.#doneBytes += this.#at - this.#from;
    this.#from = this.#at;
  }

  int8(value: number): void {
    const at = this.#reserve(1);
    this.#buffer[at] = inRange(value, -0x80, 0x7f);
  }

  int16(value: number): void {
    const at = this.#reserve(2);
    writeInt16(this.#buffer, at, inRange(value, -0x8000, 0x7fff));
  }

  uint16(value: number): void {
    const at = this.#reserve(2);
    writeInt16(this.#buffer, at, inRange(value, 0, 0xffff));
  }

  int32(value: number): void {
    const at = this.#reserve(4);
    writeInt32(this.#buffer, at, inRange(value, -0x8000_0000, 0x7fff_ffff));
  }

  uint32(value: number): void {
    const at = this.#reserve(4);
    writeInt32(this.#buffer, at, inRange(value, 0, 0xffff_ffff));
  }

  int64(value: number): void {
    const at = this.#reserve(8);
    const high = Math.floor(value / 2 ** 32);
    writeInt32(this.#buffer, at, inRange(high, -0x8000_0000, 0x7fff_ffff));
    writeInt32(this.#buffer, at + 4, value - high * 2 ** 32);
  }

  float64(value: number): void {
    const at = this.#reserve(8);
    new DataView(this.#buffer.buffer, this.#buffer.byteOffset + at, 8).setFloat64(0, value);
  }

  uvarint(value: number): void {
    let left = value;
    while (left >= 0x80) {
      const at = this.#reserve(1);
      this.#buffer[at] = (left % 0x80) + 0x80;
      left = Math.floor(left / 0x80);
    }
    const at = this.#reserve(1);
    this.#buffer[at] = left;
  }

  /** `text` has 22 characters of base64url, or none for the zero UUID. */
  uuid(text: string): void {
    const at = this.#reserve(16);
    const isValid = writeUuid(this.#buffer, at, text === '' ? ZERO_UUID : text);
    if (!isValid) throw new RangeError(`${JSON.stringify(text)} is not a UUID`);
  }

  /** Long `bytes` must not change until the message has been sent. */
  bytes(bytes: Uint8Array): void {
    if (bytes.length >= MIN_SHARED_BYTES) {
      this.#close();
      this.#done.push(bytes);
      this.#doneBytes += bytes.length;
      return;
    }
    const at = this.#reserve(bytes.length);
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
    const at = this.#reserve(text.length);
    for (let index = 0; index < text.length; index++) this.#buffer[at + index] = text.charCodeAt(index);
  }

  /** Returns a writer for a part whose length must be known before it is appended. */
  part(): WireWriter {
    return new WireWriter(this.#allocate);
  }

  /** Appends everything that another writer has written. */
  append(other: WireWriter): void {
    for (const part of other.#done) this.bytes(part);
    const at = this.#reserve(other.#at - other.#from);
    other.#copyRest(this.#buffer, at);
  }

  /** Copies the bytes that are not in `#done`. */
  #copyRest(target: Uint8Array, at: number): void {
    const buffer = this.#buffer;
    // A view would move a small buffer out of V8's heap.
    if (buffer.length > FIRST_BYTES) target.set(buffer.subarray(this.#from, this.#at), at);
    else for (let from = this.#from, to = at; from < this.#at; from++) target[to++] = buffer[from]!;
  }

  /** Returns a copy of the message in one piece. */
  toBytes(): Uint8Array {
    const bytes = new Uint8Array(this.length);
    let at = 0;
    for (const part of this.#done) {
      bytes.set(part, at);
      at += part.length;
    }
    this.#copyRest(bytes, at);
    return bytes;
  }

  /** Returns the message. Nothing may be written afterwards. */
  finish(): readonly Uint8Array[] {
    this.#close();
    return this.#done;
  }
}
