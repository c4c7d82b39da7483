// Converts record contents to JSON and back without loss: keys, values and headers with arbitrary bytes, null
// and empty values, and the order and repeated names of headers. `consume` writes this format and `produce`
// reads it.
import { decodeUtf8Strict } from '@tidemark/core';
import type { HeaderView } from '@tidemark/operations';
import { objectMembers } from './json-members.ts';

const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

/** Returns a string, null, or `{"base64":"..."}` for bytes that are not UTF-8. */
export function bytesToJson(bytes: Uint8Array | null): string {
  if (bytes === null) return 'null';
  const text = decodeUtf8Strict(bytes);
  return text === undefined ? `{"base64":"${asBuffer(bytes).toString('base64')}"}` : JSON.stringify(text);
}

/** Returns the field `name` with a string or null, or `nameBase64` for bytes that are not UTF-8. */
export function bytesToJsonMember(name: string, bytes: Uint8Array | null): string {
  const text = bytes === null ? null : decodeUtf8Strict(bytes);
  return text === undefined
    ? `"${name}Base64":"${asBuffer(bytes!).toString('base64')}"`
    : `"${name}":${JSON.stringify(text)}`;
}

/**
 * Returns an object of strings if that preserves all headers. JSON parsers drop repeated names, and
 * JavaScript moves numeric names to the front. If there are such names, or values that are not UTF-8, returns
 * a list of `{"key":"...","value":"..."}`.
 */
export function headersToJson(headers: readonly HeaderView[]): string {
  const names = new Set(headers.map(({ key }) => key));
  const values = headers.map(({ value }) => (value === null ? null : decodeUtf8Strict(value)));
  const isExact = names.size === headers.length && !values.includes(undefined) && ![...names].some(isNumber);
  if (isExact) {
    return `{${headers.map(({ key }, at) => `${JSON.stringify(key)}:${JSON.stringify(values[at])}`).join(',')}}`;
  }
  const items = headers.map(
    ({ key, value }) => `{"key":${JSON.stringify(key)},${bytesToJsonMember('value', value)}}`,
  );
  return `[${items.join(',')}]`;
}

const isNumber = (name: string): boolean => /^\d+$/.test(name);

/** Parses the output of `bytesToJson`. Throws a SyntaxError that contains `what`. */
export function bytesFromJson(value: unknown, what: string): Uint8Array | null {
  if (value === null) return null;
  if (typeof value === 'string') return Buffer.from(value);
  if (isObject(value) && typeof value['base64'] === 'string' && Object.keys(value).length === 1) {
    return base64Bytes(value['base64'], what);
  }
  throw new SyntaxError(`${what} is not a string, null or {"base64":"..."}`);
}

/**
 * Parses the output of `bytesToJsonMember`. Throws a SyntaxError, also if the object has neither or both of
 * the fields.
 */
export function bytesFromJsonMember(
  object: Readonly<Record<string, unknown>>,
  name: string,
  what = name,
): Uint8Array | null {
  const encoded = object[`${name}Base64`];
  if (encoded === undefined) {
    if (object[name] === undefined) throw new SyntaxError(`${what} is missing; write null for none`);
    return bytesFromJson(object[name], what);
  }
  if (object[name] !== undefined) throw new SyntaxError(`${name} and ${name}Base64 exclude each other`);
  if (typeof encoded !== 'string') throw new SyntaxError(`${name}Base64 is not a string`);
  return base64Bytes(encoded, what);
}

/**
 * Parses the output of `headersToJson`, or any object of strings. Preserves the order of the text and
 * repeated names.
 */
export function headersFromJson(text: string): readonly HeaderView[] {
  const parsed: unknown = JSON.parse(text);
  if (Array.isArray(parsed)) return parsed.map(listedHeader);
  if (!isObject(parsed)) throw new SyntaxError('headers must be a JSON object or a list');
  return objectMembers(text).map(([key, value]) => ({
    key,
    value: bytesFromJson(JSON.parse(value), `header "${key}"`),
  }));
}

function listedHeader(header: unknown): HeaderView {
  if (!isObject(header) || typeof header['key'] !== 'string') {
    throw new SyntaxError('a header of the list is not of the form {"key":"...","value":"..."}');
  }
  return {
    key: header['key'],
    value: bytesFromJsonMember(header, 'value', `the value of header "${header['key']}"`),
  };
}

export const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/**
 * Validates the text first, because Node silently skips invalid characters, which would change the record.
 */
export function base64Bytes(text: string, what: string): Buffer {
  if (!/^[A-Za-z0-9+/_-]*={0,2}$/.test(text)) throw new SyntaxError(`${what} is not base64`);
  return Buffer.from(text, 'base64');
}
