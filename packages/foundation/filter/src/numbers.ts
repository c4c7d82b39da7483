// Numbers in filters and headers: decimal, with an optional sign, fraction and exponent. Integers above 2^53
// are bigints, so that 64-bit IDs are compared exactly. Java clients compare them as doubles, where 2^53 + 1
// equals 2^53.

import { decodeUtf8 } from '@tidemark/core';
import type { TextView } from './text-view.ts';

/** A number in a filter. NaN stands for an unknown value. */
export type Numeric = number | bigint;

/** Longer text is not a number. */
const MAX_CHARACTERS = 64;
/** Any integer with this number of digits is a safe integer. */
const SAFE_DIGITS = 15;
const POWERS_OF_TEN = Array.from({ length: SAFE_DIGITS + 1 }, (_, exponent) => 10 ** exponent);
const SYNTAX = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;

/** NaN for text that is not a number, has more than 64 characters, or exceeds the range of a double. */
export function parseNumber(text: string): Numeric {
  if (text.length > MAX_CHARACTERS || !SYNTAX.test(text)) return NaN;
  const value = Number(text);
  if (!Number.isFinite(value)) return NaN;
  return Number.isSafeInteger(value) || !/^[+-]?\d+$/.test(text) ? value : BigInt(text);
}

/** Like `parseNumber`. Does not allocate strings for numbers of up to 15 digits without exponent. */
export function textToNumber(text: TextView): Numeric {
  const { bytes, at, length } = text;
  if (length < 1 || length > MAX_CHARACTERS) return NaN;
  const isNegative = bytes[at] === 0x2d;
  let next = isNegative || bytes[at] === 0x2b ? at + 1 : at;
  let value = 0;
  let digits = 0;
  let pointAfter = -1;
  for (const end = at + length; next < end; next++) {
    const byte = bytes[next]!;
    if (byte >= 0x30 && byte <= 0x39) {
      value = value * 10 + (byte - 0x30);
      digits++;
    } else if (byte === 0x2e && pointAfter < 0) {
      pointAfter = digits;
    } else if ((byte | 0x20) === 0x65 && digits > 0) {
      return parseNumber(decodeUtf8(bytes.subarray(at, end)));
    } else {
      return NaN;
    }
  }
  if (digits === 0) return NaN;
  if (digits > SAFE_DIGITS) return parseNumber(decodeUtf8(bytes.subarray(at, at + length)));
  // Both numbers are exact, so the quotient is the double that is nearest to the decimal number.
  if (pointAfter >= 0) value /= POWERS_OF_TEN[digits - pointAfter]!;
  return isNegative ? -value : value;
}

/**
 * The result of `+ - * / %`, in double precision. NaN if an operand is unknown, for a division by zero, and
 * beyond the range of a double.
 */
export function applyArithmeticOperator(operator: string, a: Numeric, b: Numeric): number {
  const result = calculateDouble(operator, Number(a), Number(b));
  return Number.isFinite(result) ? result : NaN;
}

function calculateDouble(operator: string, a: number, b: number): number {
  switch (operator) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*':
      return a * b;
    case '/':
      return a / b;
    default:
      return a % b;
  }
}
