// Converts text to UTF-8 without the silent replacement of lone surrogates by U+FFFD.
import { Buffer } from 'node:buffer';

const LONE_SURROGATE = /\p{Surrogate}/u;

export const loneSurrogateError = (subject: string): TypeError =>
  new TypeError(
    `${subject} has a lone surrogate, which UTF-8 cannot store; cut text between characters, or use text.toWellFormed()`,
  );

/** Throws a TypeError that begins with `subject` if the text has no UTF-8 form. */
export function encodeExactly(text: string, subject: string): Uint8Array {
  const bytes = Buffer.from(text, 'utf8');
  // ASCII has one byte for each character, and needs no check.
  if (bytes.length !== text.length && LONE_SURROGATE.test(text)) throw loneSurrogateError(subject);
  return bytes;
}
