// Converts between bytes and the text that shows them. JSON is indented as text, which keeps long numbers,
// repeated names and their order.

import type { Payload } from '@tidemark/console';

export const fromBase64 = (base64: string): Uint8Array =>
  Uint8Array.from(atob(base64), (each) => each.charCodeAt(0));

export const toBase64 = (bytes: Uint8Array): string =>
  btoa(Array.from(bytes, (each) => String.fromCharCode(each)).join(''));

export const toHex = (bytes: Uint8Array): string =>
  Array.from(bytes, (each) => each.toString(16).padStart(2, '0')).join(' ');

/** Undefined unless the text has only pairs of hex digits and white space. */
export function fromHex(text: string): Uint8Array | undefined {
  const digits = text.replaceAll(/\s/g, '');
  if (digits.length % 2 === 1 || /[^\da-f]/i.test(digits)) return undefined;
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** Undefined for binary data. If it `isCut`, its last character may be incomplete. */
export function toText(bytes: Uint8Array, isCut = false): string | undefined {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, { stream: isCut });
    return /[^\P{Cc}\t\n\r]/u.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

export function inspectPayload({ base64, sizeBytes }: NonNullable<Payload>) {
  const bytes = fromBase64(base64);
  const isCut = bytes.length < sizeBytes;
  // Only a hint: any payload can begin with a zero byte.
  const schemaId =
    (bytes.length >= 5 && bytes[0] === 0 && new DataView(bytes.buffer).getUint32(1)) || undefined;
  return { bytes, isCut, schemaId, text: toText(bytes, isCut) };
}

const HEX_LINE_BYTES = 16;

export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += HEX_LINE_BYTES) {
    const line = bytes.subarray(at, at + HEX_LINE_BYTES);
    const characters = String.fromCharCode(...line).replaceAll(/[^ -~]/g, '.');
    lines.push(
      `${at.toString(16).padStart(4, '0')}  ${toHex(line).padEnd(3 * HEX_LINE_BYTES)} ${characters}`,
    );
  }
  return lines.join('\n');
}

/** Whether it is an object or an array. Of a text that `isCut`, only the start can be checked. */
export function isJson(text: string, isCut: boolean): boolean {
  if (isCut) return /^\s*(\{\s*"|\[\s*[[{"])/.test(text);
  try {
    return JSON.parse(text) instanceof Object;
  } catch {
    return false;
  }
}

/** Without a limit, the result would grow with the square of the depth. */
const MAX_INDENT = 16;

export function indentJson(text: string): string {
  let depth = 0;
  const newLine = (): string => `\n${'  '.repeat(Math.max(0, Math.min(depth, MAX_INDENT)))}`;
  return text.replaceAll(/"(?:[^"\\]|\\.)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    switch (token) {
      case '{':
      case '[':
        depth += 1;
        return token + newLine();
      case '}':
      case ']':
        depth -= 1;
        return newLine() + token;
      case ',':
        return token + newLine();
      case ':':
        return ': ';
      default:
        return token.trim();
    }
  });
}
