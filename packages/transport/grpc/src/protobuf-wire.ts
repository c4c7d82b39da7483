// The parts of the protobuf wire format that the performance-critical messages and the descriptor index need.
// The writer collects small fields in a buffer and keeps references to large ones, so that record batches are
// copied only once, into the outgoing frame. The reader returns `bytes` fields as views of the message.

import { TidemarkError } from '@tidemark/core';
import type { CopiedMessage } from './grpc-internals/copied-message.ts';

export const WIRE_VARINT = 0;
export const WIRE_FIXED64 = 1;
export const WIRE_BYTES = 2;
export const WIRE_FIXED32 = 5;

const TWO_32 = 2 ** 32;
const MAX_COPIED_BYTES = 256;
/** Up to this length, a loop is faster than creating a view. */
const MAX_LOOPED_BYTES = 48;

function malformed(what: string): TidemarkError {
  return new TidemarkError('INVALID_REQUEST', `malformed protobuf message: ${what}`);
}

/** The longest varint, in bytes. */
const MAX_VARINT_BYTES = 10;

/** Number of bytes of `value`, a safe integer, as a varint. */
export function varintBytes(value: number): number {
  if (value < 0) return MAX_VARINT_BYTES;
  let bytes = 1;
  for (let limit = 128; value >= limit; limit *= 128) bytes += 1;
  return bytes;
}

/** Returns the position after the varint. */
export function writeVarint(target: Uint8Array, at: number, value: number): number {
  // A negative value is written as its two's complement in 64 bits.
  let low = value >>> 0;
  let high = Math.floor(value / TWO_32) >>> 0;
  while (high !== 0 || low >= 128) {
    target[at++] = (low & 0x7f) | 0x80;
    low = ((low >>> 7) | (high << 25)) >>> 0;
    high >>>= 7;
  }
  target[at] = low;
  return at + 1;
}

/** Copies `length` bytes of `source` from `from` on, and returns the position after them. */
export function writeRange(
  target: Uint8Array,
  at: number,
  source: Uint8Array,
  from: number,
  length: number,
): number {
  if (length === source.length) target.set(source, at);
  else if (length > MAX_LOOPED_BYTES)
    target.set(new Uint8Array(source.buffer, source.byteOffset + from, length), at);
  else for (let index = 0; index < length; index++) target[at + index] = source[from + index]!;
  return at + length;
}

/**
 * The content of a `bytes` field, which is kept by reference until the whole message is copied into its
 * frame.
 */
interface Reference {
  /** The position among the other fields at which the bytes belong. */
  at: number;
  readonly bytes: Uint8Array;
}

/** A message whose `bytes` fields are copied directly into the frame. */
export class GatheredMessage implements CopiedMessage {
  readonly #fields: Uint8Array;
  readonly #references: readonly Reference[];
  readonly byteLength: number;

  constructor(fields: Uint8Array, references: readonly Reference[], byteLength: number) {
    this.#fields = fields;
    this.#references = references;
    this.byteLength = byteLength;
  }

  get length(): number {
    return this.byteLength;
  }

  copy(target: Uint8Array, start = 0): number {
    let position = start;
    let from = 0;
    for (const { at, bytes } of this.#references) {
      if (at > from) target.set(this.#fields.subarray(from, at), position);
      target.set(bytes, position + at - from);
      position += at - from + bytes.length;
      from = at;
    }
    target.set(from === 0 ? this.#fields : this.#fields.subarray(from), position);
    return position + this.#fields.length - from - start;
  }

  toBuffer(): Buffer {
    const buffer = Buffer.allocUnsafe(this.byteLength);
    this.copy(buffer);
    return buffer;
  }
}

/**
 * Writes one message, including its nested messages. As in proto3, default values (0, '', empty) are omitted,
 * except in methods named `present...`.
 */
export class MessageWriter {
  #fields = Buffer.allocUnsafe(256);
  #at = 0;
  readonly #references: Reference[] = [];
  #referencedBytes = 0;
  /** Where the contents of each unfinished field begin, innermost last. */
  readonly #open: { readonly at: number; readonly referencedBytes: number }[] = [];

  get sizeBytes(): number {
    return this.#at + this.#referencedBytes;
  }

  int(field: number, value: number): void {
    if (value !== 0) this.#write(field * 8 + WIRE_VARINT, value);
  }

  presentInt(field: number, value: number): void {
    this.#write(field * 8 + WIRE_VARINT, value);
  }

  bool(field: number, value: boolean): void {
    if (value) this.presentInt(field, 1);
  }

  string(field: number, value: string): void {
    if (value === '') return;
    this.begin(field);
    // A UTF-16 code unit takes at most three bytes.
    this.#reserve(3 * value.length);
    this.#at += this.#fields.write(value, this.#at);
    this.end();
  }

  /** Does not copy `value`, which must not change until the message has been copied. */
  presentBytes(field: number, value: Uint8Array): void {
    this.bytesOf(field, [value], value.length);
  }

  /** Like `presentBytes`, but copies a short value, which costs less than a reference to it. */
  compactBytes(field: number, value: Uint8Array): void {
    if (value.length > MAX_COPIED_BYTES) this.presentBytes(field, value);
    else {
      this.#write(field * 8 + WIRE_BYTES, value.length);
      this.#reserve(value.length);
      this.#at = writeRange(this.#fields, this.#at, value, 0, value.length);
    }
  }

  /** Writes one `bytes` field that consists of several parts, without copying them. */
  bytesOf(field: number, parts: readonly Uint8Array[], sizeBytes: number): void {
    this.#write(field * 8 + WIRE_BYTES, sizeBytes);
    for (const bytes of parts) this.#references.push({ at: this.#at, bytes });
    this.#referencedBytes += sizeBytes;
  }

  packedInts(field: number, values: readonly number[]): void {
    if (values.length === 0) return;
    this.begin(field);
    this.#reserve(MAX_VARINT_BYTES * values.length);
    for (const value of values) this.#at = writeVarint(this.#fields, this.#at, value);
    this.end();
  }

  /** Starts a nested message. The fields until the matching `end` belong to it. */
  begin(field: number): void {
    this.#write(field * 8 + WIRE_BYTES, 0);
    this.#open.push({ at: this.#at, referencedBytes: this.#referencedBytes });
  }

  /**
   * Fills in the length of the nested message. `begin` has left one byte for it, so the fields are moved if
   * it needs more.
   */
  end(): void {
    const { at, referencedBytes } = this.#open.pop()!;
    const length = this.#at - at + this.#referencedBytes - referencedBytes;
    if (length >= 128) this.#insert(at, varintBytes(length) - 1);
    writeVarint(this.#fields, at - 1, length);
  }

  finish(): GatheredMessage {
    const fields = new Uint8Array(this.#fields.buffer, this.#fields.byteOffset, this.#at);
    return new GatheredMessage(fields, this.#references, this.#at + this.#referencedBytes);
  }

  /** `value` is the value or the length of the field. */
  #write(tag: number, value: number): void {
    this.#reserve(2 * MAX_VARINT_BYTES);
    this.#at = writeVarint(this.#fields, writeVarint(this.#fields, this.#at, tag), value);
  }

  #insert(at: number, bytes: number): void {
    this.#reserve(bytes);
    this.#fields.copyWithin(at + bytes, at, this.#at);
    this.#at += bytes;
    const references = this.#references;
    for (let index = references.length - 1; index >= 0 && references[index]!.at >= at; index--)
      references[index]!.at += bytes;
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#fields.length) return;
    const larger = Buffer.allocUnsafe(2 * this.#at + bytes);
    this.#fields.copy(larger, 0, 0, this.#at);
    this.#fields = larger;
  }
}

/**
 * Reads a message field by field: `while (reader.next()) switch (reader.field) ...`. Every branch must read
 * or skip the field.
 */
export class MessageReader {
  readonly #bytes: Buffer;
  #at: number;
  readonly #end: number;
  field = 0;
  wire = 0;

  constructor(bytes: Buffer, from = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#at = from;
    this.#end = end;
  }

  /** The index of the next byte to read. */
  get position(): number {
    return this.#at;
  }

  next(): boolean {
    if (this.#at >= this.#end) return false;
    const tag = this.#uint32();
    this.wire = tag & 7;
    this.field = Math.floor(tag / 8);
    if (this.field === 0) throw malformed('field number 0');
    return true;
  }

  /**
   * Reads a varint as a signed 64-bit number. Values beyond ±(2^53 - 1) are not safe integers and must be
   * rejected by the caller.
   */
  int(): number {
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      if (this.#at >= this.#end) throw malformed('it ends inside a field');
      const byte = this.#bytes[this.#at++]!;
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high |= bits >>> 4;
      } else high |= bits << (shift - 32);
      if (byte < 128) return (high | 0) * TWO_32 + (low >>> 0);
    }
    throw malformed('a varint is longer than ten bytes');
  }

  /** Reads an int32 or enum field: the low 32 bits, signed. */
  int32(): number {
    return this.int() | 0;
  }

  #uint32(): number {
    const value = this.int();
    if (value < 0 || value > 0xffffffff) throw malformed('a tag or length is out of range');
    return value;
  }

  /** Moves to the end of a field that has a length, and returns where its contents begin. */
  #skipContents(): number {
    if (this.wire !== WIRE_BYTES) throw malformed(`field ${this.field} has wire type ${this.wire}`);
    const length = this.#uint32();
    if (length > this.#end - this.#at) throw malformed('a length exceeds the message');
    this.#at += length;
    return this.#at - length;
  }

  /** Returns a view, not a copy. */
  bytes(): Buffer {
    return this.#bytes.subarray(this.#skipContents(), this.#at);
  }

  string(): string {
    return this.#bytes.toString('utf8', this.#skipContents(), this.#at);
  }

  /** Skips a field that has a length, and returns that length. */
  skipContents(): number {
    const start = this.#skipContents();
    return this.#at - start;
  }

  /** Skips a field that must have the wire type `wire`. */
  skipAs(wire: number): void {
    if (this.wire !== wire) throw malformed(`field ${this.field} has wire type ${this.wire}`);
    this.skip();
  }

  nested(): MessageReader {
    return new MessageReader(this.#bytes, this.#skipContents(), this.#at);
  }

  skip(): void {
    switch (this.wire) {
      case WIRE_VARINT:
        this.int();
        return;
      case WIRE_FIXED64:
        this.#at += 8;
        break;
      case WIRE_BYTES:
        this.#skipContents();
        return;
      case WIRE_FIXED32:
        this.#at += 4;
        break;
      default:
        throw malformed(`wire type ${this.wire}`);
    }
    if (this.#at > this.#end) throw malformed('it ends inside a field');
  }
}
