// Turns the headers of a request, and the parameters that name them, into parts of a record or job.

import { decodeUtf8Strict } from '@tidemark/core';
import type { Header } from '@tidemark/messages';
import { invalidRequest } from '../errors.ts';
import type { Exchange } from '../transport/exchange.ts';
import { repeated, type Parameter, type Query } from './parameters.ts';

type Headers = Exchange['headers'];

/** Every reader of the record would see these. */
const SECRET_HEADERS = ['authorization', 'cookie', 'proxy-authorization'];

/** The value is in lower case. */
export const headerName = (doc: string): Parameter<string> => ({
  doc,
  schema: { type: 'string', pattern: '^[\\w.-]+$' },
  expected: `the name of a header other than ${SECRET_HEADERS.join(', ')}`,
  parse: (name) =>
    /^[\w.-]+$/.test(name) && !SECRET_HEADERS.includes(name.toLowerCase()) ? name.toLowerCase() : undefined,
});

export const headerParameters = {
  header: repeated<Header>({
    doc: 'A header to store, as `name:value`.',
    schema: { type: 'string', pattern: '^[^:]+:' },
    expected: 'name:value',
    parse(text) {
      const at = text.indexOf(':');
      return at > 0 ? { key: text.slice(0, at), value: Buffer.from(text.slice(at + 1)) } : undefined;
    },
  }),
  copy_header: repeated(
    headerName(
      'A header of this request to store under its name in lower case, such as the signature of a webhook. It is left out if the request lacks it.',
    ),
  ),
};

/** Node gives a header one character for each byte, and joins the values of a repeated one. */
function bytesOf(headers: Headers, name: string): Buffer | undefined {
  const value = Object.hasOwn(headers, name) ? headers[name] : undefined;
  return value === undefined ? undefined : Buffer.from(String(value), 'latin1');
}

/** Returns the headers to store. */
export function storedHeaders(query: Query<typeof headerParameters>, headers: Headers): Header[] {
  const stored = [...(query.header ?? [])];
  // Each name counts once, so that a short URL cannot multiply a long header.
  for (const key of new Set(query.copy_header)) {
    const value = bytesOf(headers, key);
    if (value !== undefined) stored.push({ key, value });
  }
  return stored;
}

/** Returns the ID in a header, or undefined without that header. Throws INVALID_REQUEST. */
export function idInHeader(headers: Headers, name: string): string | undefined {
  const bytes = bytesOf(headers, name);
  if (bytes === undefined) return undefined;
  // Replacing invalid characters would make different IDs equal, and drop a record.
  const id = decodeUtf8Strict(bytes);
  if (id) return id;
  throw invalidRequest(`the header ${name} is empty or not valid UTF-8; use a value such as a UUID`);
}
