// Record headers: an ordered list of keys with optional values. Keys may repeat (KIP-82). The encoding is
// Kafka's. `readHeaders` requires headers that `RecordFrame` has validated.

import { decodeUtf8 } from '@tidemark/core';
import type { RecordFrame } from './record-frame.ts';
import { utf8Bytes, writeUtf8 } from './utf8-writer.ts';
import { varintBytes, writeVarint } from './varint.ts';

export interface RecordHeader {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/** Size of the header count and all headers in bytes. */
export function headersBytes(headers: readonly RecordHeader[]): number {
  let size = varintBytes(headers.length);
  for (const { key, value } of headers) {
    const keyLength = utf8Bytes(key);
    size += varintBytes(keyLength) + keyLength;
    size += value === null ? 1 : varintBytes(value.length) + value.length;
  }
  return size;
}

export function writeHeaders(bytes: Uint8Array, at: number, headers: readonly RecordHeader[]): number {
  let next = writeVarint(bytes, at, headers.length);
  for (const { key, value } of headers) {
    next = writeUtf8(bytes, writeVarint(bytes, next, utf8Bytes(key)), key);
    if (value === null) {
      next = writeVarint(bytes, next, -1);
    } else {
      next = writeVarint(bytes, next, value.length);
      bytes.set(value, next);
      next += value.length;
    }
  }
  return next;
}

/**
 * Receives a header as positions in `bytes`, and the `target` that was passed to `visitHeaders`.
 * `valueLength` is -1 for null.
 */
export type HeaderVisitor<T> = (
  target: T,
  bytes: Uint8Array,
  keyAt: number,
  keyLength: number,
  valueAt: number,
  valueLength: number,
) => void;

/**
 * Calls `visit` for the headers of the record that `frame` has just read from `bytes`, in order. Does not
 * allocate.
 */
export function visitHeaders<T>(
  bytes: Uint8Array,
  frame: RecordFrame,
  target: T,
  visit: HeaderVisitor<T>,
): void {
  const end = bytes.length;
  let next = frame.headersAt;
  for (let left = frame.headerCount; left > 0; left--) {
    const keyLength = frame.varint(bytes, next, end);
    const keyAt = frame.position;
    const valueLength = frame.varint(bytes, keyAt + keyLength, end);
    const valueAt = frame.position;
    visit(target, bytes, keyAt, keyLength, valueAt, valueLength);
    next = valueAt + Math.max(0, valueLength);
  }
}

/**
 * Whether a header of the record that `frame` has just read from `bytes` has a key that begins with `prefix`.
 */
export function hasHeaderWithPrefix(bytes: Uint8Array, frame: RecordFrame, prefix: Uint8Array): boolean {
  const end = bytes.length;
  const { length } = prefix;
  let next = frame.headersAt;
  for (let left = frame.headerCount; left > 0; left--) {
    const keyLength = frame.varint(bytes, next, end);
    const keyAt = frame.position;
    if (keyLength >= length) {
      // The comparison starts at the end, because that is where keys with a common prefix differ.
      let at = length - 1;
      while (at >= 0 && bytes[keyAt + at] === prefix[at]) at--;
      if (at < 0) return true;
    }
    const valueLength = frame.varint(bytes, keyAt + keyLength, end);
    next = frame.position + Math.max(0, valueLength);
  }
  return false;
}

/**
 * The headers of the record that `frame` has just read from `bytes`. Values are views of `bytes`. Malformed
 * UTF-8 in a key becomes U+FFFD.
 */
export function readHeaders(bytes: Uint8Array, frame: RecordFrame): RecordHeader[] {
  const headers: RecordHeader[] = [];
  visitHeaders(bytes, frame, headers, addHeader);
  return headers;
}

const addHeader: HeaderVisitor<RecordHeader[]> = (headers, bytes, keyAt, keyLength, valueAt, valueLength) => {
  headers.push({
    key: decodeUtf8(byteView(bytes, keyAt, keyLength)),
    value: valueLength < 0 ? null : byteView(bytes, valueAt, valueLength),
  });
};

/** Returns a plain Uint8Array, also for subclasses such as Buffer, whose `subarray` is slower. */
export function byteView(bytes: Uint8Array, at: number, length: number): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + at, length);
}
