// The bytes of a header value or of a literal. Each view is created when the filter is parsed and then points
// to the value of one record after the other, so that evaluating a filter does not allocate.

import { encodeUtf8 } from '@tidemark/core';
import { FALSE, TRUE, UNKNOWN, type TruthValue } from './three-valued-logic.ts';

export interface TextView {
  bytes: Uint8Array;
  at: number;
  /** In bytes. -1: the record does not have the header, or its value is null. */
  length: number;
}

export const NO_BYTES = new Uint8Array(0);

export function textView(text: string): TextView {
  const bytes = encodeUtf8(text);
  return { bytes, at: 0, length: bytes.length };
}

/** Compares byte by byte, which for UTF-8 is the order of the code points. Both views must have a value. */
export function compareText(a: TextView, b: TextView): -1 | 0 | 1 {
  const common = Math.min(a.length, b.length);
  for (let index = 0; index < common; index++) {
    const difference = a.bytes[a.at + index]! - b.bytes[b.at + index]!;
    if (difference !== 0) return difference < 0 ? -1 : 1;
  }
  return a.length === b.length ? 0 : a.length < b.length ? -1 : 1;
}

const words = { true: encodeUtf8('true'), false: encodeUtf8('false') };

/** `true` or `false` in upper or lower case. Anything else is unknown. */
export function textToBoolean(text: TextView): TruthValue {
  if (isWord(text, words.true)) return TRUE;
  return isWord(text, words.false) ? FALSE : UNKNOWN;
}

function isWord({ bytes, at, length }: TextView, word: Uint8Array): boolean {
  if (length !== word.length) return false;
  // Bit 5 is the difference between upper and lower case.
  for (let index = 0; index < length; index++) if ((bytes[at + index]! | 0x20) !== word[index]) return false;
  return true;
}
