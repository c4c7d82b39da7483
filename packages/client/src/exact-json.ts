// JSON with exact integers. An integer literal beyond 2^53 - 1 is a BigInt, and a number of that size has an
// exponent, so each comes back with its type. Node 20 has neither `JSON.rawJSON` nor a reviver's source text.
//
// This file is also an unpublished entry point, so that the command line can use it without loading the
// client.
import { randomUUID } from 'node:crypto';
import { parse } from 'lossless-json';

/** Python has the same limit, because converting longer integers takes too much time. */
const MAX_DIGITS = 4_300;

export type Replacer = (this: Readonly<Record<string, unknown>>, key: string, value: unknown) => unknown;

/** True for NaN, the infinities, and numbers in the range in which a double cannot hold every integer. */
export const isUnsafeNumber = (value: number): boolean => !(Math.abs(value) <= Number.MAX_SAFE_INTEGER);

/**
 * Works like `JSON.parse`, but returns an integer literal beyond 2^53 - 1 as a BigInt. Throws RangeError for
 * an integer of more than 4,300 digits, and for another number beyond the range of a double.
 */
export function parseExactly(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (!hasUnsafeNumber(value)) return value;
  return parse(text, null, { parseNumber, onDuplicateKey: ({ newValue }) => newValue });
}

function hasUnsafeNumber(value: unknown): boolean {
  if (typeof value === 'number') return isUnsafeNumber(value);
  if (typeof value !== 'object' || value === null) return false;
  if (Array.isArray(value)) return value.some(hasUnsafeNumber);
  for (const key in value)
    if (hasUnsafeNumber((value as Readonly<Record<string, unknown>>)[key])) return true;
  return false;
}

function parseNumber(literal: string): bigint | number {
  const value = Number(literal);
  if (!isUnsafeNumber(value)) return value;
  if (/^-?\d+$/.test(literal)) return BigInt(requireReadable(literal));
  if (Number.isFinite(value)) return value;
  throw new RangeError(`the number ${literal.slice(0, 40)} is beyond the range of a double`);
}

function requireReadable(integer: string): string {
  const digits = integer.length - (integer.startsWith('-') ? 1 : 0);
  if (digits <= MAX_DIGITS) return integer;
  throw new RangeError(`an integer has ${digits} digits, above the limit of ${MAX_DIGITS}; use a string`);
}

/**
 * Works like `JSON.stringify`, but writes a BigInt as an integer, and a number beyond 2^53 - 1 with an
 * exponent. It is several times slower. Throws RangeError for a BigInt of more than 4,300 digits.
 */
export function stringifyExactly(value: unknown, replacer?: Replacer, indent?: number): string {
  // A replacer cannot return raw text. So it returns a string with a random prefix, which no data contains,
  // and the prefix and the quotes are removed afterwards.
  let prefix: string | undefined;
  const mark: Replacer = function (key, given) {
    const member = replacer === undefined ? given : replacer.call(this, key, given);
    const literal = exactLiteral(member);
    return literal === undefined ? member : (prefix ??= randomUUID()) + literal;
  };
  const text = JSON.stringify(value, mark, indent);
  return prefix === undefined ? text : text.replace(new RegExp(`"${prefix}([^"]+)"`, 'g'), '$1');
}

function exactLiteral(value: unknown): string | undefined {
  if (typeof value === 'bigint') return requireReadable(value.toString());
  const needsExponent = typeof value === 'number' && Number.isFinite(value) && isUnsafeNumber(value);
  return needsExponent ? value.toExponential() : undefined;
}
