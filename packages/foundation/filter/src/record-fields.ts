// The fields of a record that a filter uses. `load` finds all of them in one pass over the headers. If a
// header is repeated, its last value counts, as with `Headers.lastHeader` in Kafka's clients.

import { encodeUtf8 } from '@tidemark/core';
import type { HeaderVisitor } from '@tidemark/record';
import { NO_BYTES, textView, type TextView } from './text-view.ts';

/** The current record of a `RecordCursor`, or any other record. */
export interface FilterableRecord {
  /** The record's timestamp, or -1 if it has none. */
  readonly timestampMs: number;
  key(): Uint8Array | null;
  visitHeaders<T>(target: T, visit: HeaderVisitor<T>): void;
}

interface HeaderField {
  readonly name: Uint8Array;
  readonly value: TextView;
  /** What the header is if the record does not have it. */
  readonly fallback: TextView;
}

const MISSING: TextView = { bytes: NO_BYTES, at: 0, length: -1 };
/** Values that these headers count as having when a record lacks them, as JMS defines. */
const fallbacks = new Map([
  ['JMSPriority', textView('4')],
  ['JMSDeliveryMode', textView('PERSISTENT')],
]);

/** Whether a record without the header counts as having this value. */
export function isHeaderDefault(name: string, value: Uint8Array): boolean {
  const fallback = fallbacks.get(name);
  return fallback?.length === value.length && hasBytes(value, 0, fallback.bytes);
}

export class RecordFields {
  /** Timestamp of the loaded record, or NaN if it has none. */
  timestampMs = NaN;
  readonly #headers = new Map<string, HeaderField>();
  #key: TextView | undefined;
  /** The values of `#headers`. Iterating over an array does not allocate. */
  #fields: readonly HeaderField[] = [];

  /** The number of different headers. */
  get headerCount(): number {
    return this.#headers.size;
  }

  /** The key of the record, as text. */
  key(): TextView {
    return (this.#key ??= { ...MISSING });
  }

  header(name: string): TextView {
    const known = this.#headers.get(name);
    if (known !== undefined) return known.value;
    const fallback = fallbacks.get(name) ?? MISSING;
    const value = { ...fallback };
    this.#headers.set(name, { name: encodeUtf8(name), value, fallback });
    this.#fields = [...this.#headers.values()];
    return value;
  }

  load(record: FilterableRecord): void {
    this.timestampMs = record.timestampMs < 0 ? NaN : record.timestampMs;
    if (this.#key !== undefined) {
      const key = record.key();
      if (key !== null) point(this.#key, key, 0, key.length);
    }
    if (this.#fields.length > 0) record.visitHeaders(this.#fields, findField);
  }

  /** Forgets the record, so that the filter does not keep its batch in memory. */
  clear(): void {
    if (this.#key !== undefined) assign(this.#key, MISSING);
    for (const { value, fallback } of this.#fields) assign(value, fallback);
  }
}

const findField: HeaderVisitor<readonly HeaderField[]> = (
  fields,
  bytes,
  keyAt,
  keyLength,
  valueAt,
  valueLength,
) => {
  for (const { name, value, fallback } of fields) {
    if (name.length !== keyLength || !hasBytes(bytes, keyAt, name)) continue;
    if (valueLength < 0) assign(value, fallback);
    else point(value, bytes, valueAt, valueLength);
    return;
  }
};

function point(view: TextView, bytes: Uint8Array, at: number, length: number): void {
  view.bytes = bytes;
  view.at = at;
  view.length = length;
}

function assign(view: TextView, source: TextView): void {
  point(view, source.bytes, source.at, source.length);
}

function hasBytes(bytes: Uint8Array, at: number, expected: Uint8Array): boolean {
  for (let index = 0; index < expected.length; index++)
    if (bytes[at + index] !== expected[index]) return false;
  return true;
}
