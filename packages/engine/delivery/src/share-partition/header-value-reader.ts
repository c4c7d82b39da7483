// Finds the value of one header without allocating.

import { encodeUtf8 } from '@tidemark/core';
import type { HeaderVisitor, RecordCursor } from '@tidemark/record';

const DIGIT_ZERO = 0x30;

export class HeaderValueReader {
  readonly #name: Uint8Array;
  readonly #maxDigits: number;
  #value = -1;

  /**
   * Header values with more than `maxDigits` digits are treated as invalid. `maxDigits` must not exceed 15,
   * so that every value is a safe integer.
   */
  constructor(name: string, maxDigits: number) {
    this.#name = encodeUtf8(name);
    this.#maxDigits = maxDigits;
  }

  /**
   * Returns the header's decimal value in the cursor's current record, or -1 if the header is missing or
   * invalid. If the header is repeated, the last occurrence wins.
   */
  numberIn(cursor: RecordCursor): number {
    this.#value = -1;
    if (cursor.headerCount > 0) cursor.visitHeaders(this, HeaderValueReader.#visit);
    return this.#value;
  }

  static readonly #visit: HeaderVisitor<HeaderValueReader> = (
    self,
    bytes,
    keyAt,
    keyLength,
    valueAt,
    length,
  ) => {
    const name = self.#name;
    if (keyLength !== name.length) return;
    for (let at = 0; at < keyLength; at++) if (bytes[keyAt + at] !== name[at]) return;
    self.#value = self.#parse(bytes, valueAt, length);
  };

  #parse(bytes: Uint8Array, from: number, length: number): number {
    if (length < 1 || length > this.#maxDigits) return -1;
    let value = 0;
    for (let at = from; at < from + length; at++) {
      const digit = bytes[at]! - DIGIT_ZERO;
      if (digit < 0 || digit > 9) return -1;
      value = 10 * value + digit;
    }
    return value;
  }
}
