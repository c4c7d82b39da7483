// Reads Kafka's primitive types from a received message. Every length and count is checked against the
// remaining bytes before anything is allocated.

import {
  decodeUtf8,
  decodeUtf8Strict,
  readInt16,
  readInt32,
  readInt64,
  readUuid,
  uuidCache,
} from '@tidemark/core';

/**
 * The message is malformed. A connection cannot be used any further, because the meaning of its bytes is
 * unknown.
 */
export class ProtocolError extends Error {
  override readonly name = 'ProtocolError';
}

/**
 * Default maximum number of array elements and unknown tagged fields in one message. An element takes a few
 * bytes on the wire, but hundreds in memory.
 */
export const DEFAULT_MAX_ENTRIES = 200_000;

export interface EntryLimit {
  readonly max: number;
  /**
   * How much each number in an array of numbers counts towards `max`, up to 1. Every other element counts as
   * 1.
   */
  readonly numberWeight: number;
}

const DEFAULT_LIMIT: EntryLimit = { max: DEFAULT_MAX_ENTRIES, numberWeight: 1 };

/** The text form of a UUID of 16 zero bytes. */
export const ZERO_UUID = 'A'.repeat(22);

const TWO_TO_32 = 2 ** 32;
/** Messages with more elements bypass the cache of UUIDs, because a miss is expensive. */
const MAX_CACHED_ENTRIES = 100;
/**
 * Up to this length in bytes, ASCII is decoded faster character by character than with a call of the decoder.
 */
const MAX_SHORT_STRING = 32;

/** Little-endian, as the cache of UUIDs expects. */
const readWord = (bytes: Uint8Array, at: number): number =>
  bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);

export class WireReader {
  readonly #bytes: Uint8Array;
  readonly #end: number;
  #at: number;
  /**
   * Counts what has been decoded so far. The readers of all parts of a message share this object, so the
   * limit applies to the whole message.
   */
  readonly #entries: { count: number; stringBytes: number; limit: EntryLimit };

  constructor(bytes: Uint8Array, entries = { count: 0, stringBytes: 0, limit: DEFAULT_LIMIT }) {
    this.#bytes = bytes;
    this.#at = 0;
    this.#end = bytes.length;
    this.#entries = entries;
  }

  get remaining(): number {
    return this.#end - this.#at;
  }

  /**
   * What has been read from the whole message: the number of array elements as weighted by `EntryLimit`, and
   * the size of the strings.
   */
  get decoded(): { readonly count: number; readonly stringBytes: number } {
    return this.#entries;
  }

  /** Returns the position before the next `length` bytes and skips them. */
  #take(length: number): number {
    if (length < 0 || length > this.#end - this.#at) {
      throw new ProtocolError(`the message ends ${length - this.remaining} bytes too early`);
    }
    const at = this.#at;
    this.#at += length;
    return at;
  }

  int8(): number {
    return (this.#bytes[this.#take(1)]! << 24) >> 24;
  }

  int16(): number {
    return readInt16(this.#bytes, this.#take(2));
  }

  uint16(): number {
    return this.int16() & 0xffff;
  }

  int32(): number {
    return readInt32(this.#bytes, this.#take(4));
  }

  uint32(): number {
    return this.int32() >>> 0;
  }

  /**
   * Reads an int64 and clamps it to ±(2^53 - 1). The broker has no offsets, times or IDs beyond that range,
   * but a client may send 2^63 - 1 as a limit that is never reached.
   */
  int64(): number {
    const at = this.#take(8);
    const value = readInt64(this.#bytes, at);
    return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(value, Number.MAX_SAFE_INTEGER));
  }

  float64(): number {
    const { buffer, byteOffset } = this.#bytes;
    return new DataView(buffer, byteOffset + this.#take(8), 8).getFloat64(0);
  }

  /** An unsigned varint of at most 32 bits. */
  uvarint(): number {
    let value = this.#bytes[this.#take(1)]!;
    if (value < 0x80) return value;
    value -= 0x80;
    for (let shift = 7; shift < 35; shift += 7) {
      const byte = this.#bytes[this.#take(1)]!;
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) {
        if (value >= TWO_TO_32) break;
        return value;
      }
    }
    throw new ProtocolError('a varint is longer than 32 bits');
  }

  /** Returns 22 characters of base64url, or an empty string for the zero UUID. */
  uuid(): string {
    const at = this.#take(16);
    const bytes = this.#bytes;
    const text =
      this.#entries.count > MAX_CACHED_ENTRIES
        ? readUuid(bytes, at)
        : uuidCache.text(
            readWord(bytes, at),
            readWord(bytes, at + 4),
            readWord(bytes, at + 8),
            readWord(bytes, at + 12),
          );
    return text === ZERO_UUID ? '' : text;
  }

  /** Returns a view of the received bytes. */
  bytes(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  string(length: number): string {
    return this.#decode(length, decodeUtf8Strict);
  }

  /** Like `string`, but malformed bytes become U+FFFD. */
  freeText(length: number): string {
    return this.#decode(length, decodeUtf8);
  }

  #decode(length: number, decode: (bytes: Uint8Array) => string | undefined): string {
    if (length === 0) return '';
    const at = this.#take(length);
    const end = at + length;
    this.#entries.stringBytes += length;
    if (length <= MAX_SHORT_STRING) {
      const codes = new Array<number>(length);
      let seen = 0;
      for (let index = 0; index < length; index++) seen |= codes[index] = this.#bytes[at + index]!;
      if (seen < 0x80) return String.fromCharCode(...codes);
    }
    const text = decode(this.#bytes.subarray(at, end));
    if (text === undefined) throw new ProtocolError('a string is not valid UTF-8');
    return text;
  }

  /** Reads `bytes`, a part of this message. Its elements count against the same limit. */
  within(bytes: Uint8Array): WireReader {
    return new WireReader(bytes, this.#entries);
  }

  /** Replaces `DEFAULT_MAX_ENTRIES` for this message. */
  limitEntries(limit: EntryLimit): void {
    this.#entries.limit = limit;
  }

  /** Checks the length of an array before it is allocated. Each element takes at least one byte. */
  count(length: number, areNumbers = false): number {
    if (length > this.remaining)
      throw new ProtocolError(`an array of ${length} elements does not fit the message`);
    const { max, numberWeight } = this.#entries.limit;
    this.#entries.count += areNumbers ? length * numberWeight : length;
    if (this.#entries.count > max)
      throw new ProtocolError(`the message has more than ${max} elements: split it`);
    return length;
  }
}
