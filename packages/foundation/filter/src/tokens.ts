// Splits a filter into tokens. Text that other languages would accept, such as `==`, is rejected with an
// error that shows the right form.

import { parseNumber, type Numeric } from './numbers.ts';

export type Token =
  | {
      readonly kind: 'keyword' | 'name' | 'quoted-name' | 'text' | 'symbol';
      readonly at: number;
      readonly text: string;
    }
  | { readonly kind: 'number'; readonly at: number; readonly text: string; readonly value: Numeric }
  | { readonly kind: 'end'; readonly at: number; readonly text: '' };

/** Text that is not a token. */
export interface LexerError {
  readonly kind: 'mistake';
  readonly at: number;
  /** Explanation of the error, as a sentence without its final period. */
  readonly reason: string;
}

const KEYWORDS = new Set([
  'AND',
  'OR',
  'NOT',
  'IN',
  'IS',
  'NULL',
  'LIKE',
  'ESCAPE',
  'BETWEEN',
  'TRUE',
  'FALSE',
]);

const SPACE = /\s*/y;
const NAME = /[\p{L}_$][\p{L}\p{M}\p{N}_$.]*/uy;
const NUMBER = /(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?/iy;
const SYMBOL = /<>|<=|>=|[=<>+\-*/%(),]/y;
/**
 * Names, numbers and dates with something between them that needs quotes or spaces, such as `my-prop`, `10L`
 * and `2026-12-24`.
 */
const WORD = /[\p{L}\p{M}\p{N}_$.:@-]*/uy;

/**
 * Common syntax mistakes with their hints. The first match wins, so a pattern such as `!=` must precede its
 * prefix `!`.
 */
const mistakes: readonly (readonly [wrong: string, reason: string])[] = [
  ['==', 'Write = instead of =='],
  ['=>', 'Write >= instead of =>'],
  ['=<', 'Write <= instead of =<'],
  ['!=', 'Write <> instead of !='],
  ['!', 'Write NOT instead of !'],
  ['&&', 'Write AND instead of &&'],
  ['||', 'Write OR instead of ||. Lists of tags, such as A || B, are a separate kind of filter'],
  ['--', 'Comments are not supported. To subtract a negative number, write - -'],
  ['/*', 'Comments are not supported'],
  [';', 'A filter is a single condition without ;'],
  ['‘', "Write text in straight single quotes ('...')"],
  ['’', "Write text in straight single quotes ('...')"],
  ['“', "Write text in straight single quotes ('...')"],
  ['”', "Write text in straight single quotes ('...')"],
  ['`', 'Write the name of a header in double quotes, or without quotes'],
];

function matchAt(pattern: RegExp, source: string, at: number): string {
  pattern.lastIndex = at;
  return pattern.exec(source)?.[0] ?? '';
}

/** Returns the token at or after `from`, and the position after it. */
export function readToken(
  source: string,
  from: number,
): { readonly token: Token | LexerError; readonly next: number } {
  const at = from + matchAt(SPACE, source, from).length;
  const token = tokenAt(source, at);
  if (token.kind === 'mistake') return { token, next: source.length };
  const isQuoted = token.kind === 'text' || token.kind === 'quoted-name';
  return { token, next: isQuoted ? endOfQuotes(source, at) : at + token.text.length };
}

function tokenAt(source: string, at: number): Token | LexerError {
  if (at >= source.length) return { kind: 'end', at, text: '' };
  const first = source[at]!;
  if (first === "'" || first === '"') return quotedAt(source, at, first);
  const name = matchAt(NAME, source, at);
  if (name !== '') {
    const keyword = name.toUpperCase();
    const isKeyword = KEYWORDS.has(keyword);
    // A keyword may be followed directly by a negative number, as in `AND-1`. If a hyphen and a letter
    // follow, as in `in-reply-to`, the word is a header name that lacks its quotes.
    const isComplete = isKeyword && !/^-\p{L}/u.test(source.slice(at + name.length, at + name.length + 3));
    const misread = isComplete ? undefined : misreadWord(source, at, name);
    return misread ?? (isKeyword ? { kind: 'keyword', at, text: keyword } : { kind: 'name', at, text: name });
  }
  const digits = matchAt(NUMBER, source, at);
  if (digits !== '') {
    const misread = misreadWord(source, at, digits);
    if (misread !== undefined) return misread;
    const value = parseNumber(digits);
    if (Number.isNaN(value)) return { kind: 'mistake', at, reason: 'This number is too large or too long' };
    return { kind: 'number', at, text: digits, value };
  }
  const mistake = mistakes.find(([wrong]) => source.startsWith(wrong, at));
  if (mistake !== undefined) return { kind: 'mistake', at, reason: mistake[1] };
  const symbol = matchAt(SYMBOL, source, at);
  if (symbol !== '') return { kind: 'symbol', at, text: symbol };
  const character = String.fromCodePoint(source.codePointAt(at)!);
  return { kind: 'mistake', at, reason: `${character} has no meaning here. Write text in single quotes` };
}

/** Rejects `my-prop`, which JMS reads as a subtraction, and words such as `10L`. */
function misreadWord(source: string, at: number, read: string): LexerError | undefined {
  const word = matchAt(WORD, source, at).replace(/[-.:@]+$/, '');
  if (word.length <= read.length) return undefined;
  const shown = excerpt(word);
  const reason = /^\p{N}|^\./u.test(word)
    ? `${shown} is not a number. Write text and dates in single quotes, and a subtraction with spaces`
    : `For the header ${shown}, write "${shown}" in double quotes. Write a subtraction with spaces`;
  return { kind: 'mistake', at, reason };
}

function quotedAt(source: string, at: number, quote: string): Token | LexerError {
  const end = endOfQuotes(source, at);
  if (end < 0) return { kind: 'mistake', at, reason: `The closing ${quote} is missing` };
  const text = source.slice(at + 1, end - 1).replaceAll(quote + quote, quote);
  return { kind: quote === "'" ? 'text' : 'quoted-name', at, text };
}

/** Returns the position after the closing quote, or -1. A doubled quote is part of the text. */
function endOfQuotes(source: string, at: number): number {
  const quote = source[at]!;
  for (let end = source.indexOf(quote, at + 1); end >= 0; end = source.indexOf(quote, end + 2)) {
    if (source[end + 1] !== quote) return end + 1;
  }
  return -1;
}

/** Shortens text from the filter for error messages. */
export function excerpt(text: string): string {
  return text.length <= 40 ? text : `${text.slice(0, 40)}...`;
}
