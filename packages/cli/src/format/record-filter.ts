// The conditions of `consume --filter`: FIELD OPERATOR TEXT, compiled once. Values are compared as text. A
// missing field or a value that is not JSON never matches `=` or `~`.
import { parseExactly, stringifyExactly } from '@tidemark/client/exact-json';
import type { RecordView } from '@tidemark/operations';
import { usageFailure } from '../exit.ts';

export type RecordFilter = (record: RecordView) => boolean;

/** Returns all values of the field, because header names can repeat. */
type Field = (record: RecordView) => readonly Uint8Array[] | readonly string[];

const GRAMMAR = 'use key, value, header.NAME or json.PATH with =, != or ~, e.g. header.trace=abc';

/** A record must match all conditions. Throws a usage failure. */
export function compileFilter(conditions: readonly string[]): RecordFilter {
  const compiled = conditions.map(compileCondition);
  return (record) => compiled.every((takes) => takes(record));
}

function compileCondition(text: string): RecordFilter {
  const match = /^([^=!~]+)(=|!=|~)([^]*)$/.exec(text);
  if (match === null) throw usageFailure(`"${text}" is not a condition`, GRAMMAR);
  const [, name, operator, wanted] = match as unknown as [string, string, '=' | '!=' | '~', string];
  const field = fieldOf(name, text);
  const bytes = Buffer.from(wanted);
  const equals = (value: Uint8Array | string): boolean =>
    typeof value === 'string' ? value === wanted : bytes.equals(value);
  const contains = (value: Uint8Array | string): boolean =>
    typeof value === 'string'
      ? value.includes(wanted)
      : Buffer.from(value.buffer, value.byteOffset, value.byteLength).includes(bytes);
  switch (operator) {
    case '=':
      return (record) => field(record).some(equals);
    case '!=':
      return (record) => !field(record).some(equals);
    case '~':
      return (record) => field(record).some(contains);
  }
}

const present = (value: Uint8Array | null): readonly Uint8Array[] => (value === null ? [] : [value]);

function fieldOf(name: string, condition: string): Field {
  if (name === 'key') return ({ key }) => present(key);
  if (name === 'value') return ({ value }) => present(value);
  if (name.startsWith('header.')) {
    const wanted = name.slice('header.'.length);
    return ({ headers }) =>
      headers.filter(({ key }) => key === wanted).flatMap(({ value }) => present(value));
  }
  if (name.startsWith('json.')) {
    const path = name.slice('json.'.length).split('.');
    return ({ value }) => {
      const found = value === null ? undefined : jsonField(value, path);
      return found === undefined ? [] : [found];
    };
  }
  throw usageFailure(`"${condition}" does not name a field of a record`, GRAMMAR);
}

/** Returns a field of a JSON document as text: strings unchanged, other values as JSON. */
function jsonField(bytes: Uint8Array, path: readonly string[]): string | undefined {
  let at: unknown;
  try {
    at = parseExactly(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString());
  } catch {
    // A topic can contain records that are not JSON.
    return undefined;
  }
  for (const name of path) {
    if (typeof at !== 'object' || at === null || !Object.hasOwn(at, name)) return undefined;
    at = (at as Readonly<Record<string, unknown>>)[name];
  }
  return typeof at === 'string' ? at : stringifyExactly(at);
}
