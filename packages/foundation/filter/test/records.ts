import { encodeUtf8 } from '@tidemark/core';
import type { FilterableRecord, ParsedFilter, RecordFilter } from '@tidemark/filter';

export type Headers = readonly (readonly [name: string, value: string | Uint8Array | null])[];

/** A record outside of a batch. */
export function recordWith(
  headers: Headers,
  fields: { key?: string; timestampMs?: number } = {},
): FilterableRecord {
  return {
    timestampMs: fields.timestampMs ?? -1,
    key: () => (fields.key === undefined ? null : encodeUtf8(fields.key)),
    visitHeaders: (target, visit) => {
      for (const [name, value] of headers) {
        const key = encodeUtf8(name);
        const bytes = typeof value === 'string' ? encodeUtf8(value) : (value ?? new Uint8Array(0));
        const joined = new Uint8Array([...key, ...bytes]);
        visit(target, joined, 0, key.length, key.length, value === null ? -1 : bytes.length);
      }
    },
  };
}

export function filterOf(parsed: ParsedFilter): RecordFilter {
  if (!parsed.ok) throw new Error(parsed.message);
  if (parsed.filter === undefined) throw new Error('the filter selects all records');
  return parsed.filter;
}
