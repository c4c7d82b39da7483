// The record in `__share_group_state` that persists a group's rate limit window: how many records started
// when. Kafka has no such record type.

import { MalformedRecord, StoredFormat, storedTypes, versionOf } from '@tidemark/codec';
import type { EncodedRecord } from '@tidemark/core';

const { array, int64, string, struct } = storedTypes;

export interface StoredRateWindow {
  /** When the window was stored, in ms since the Unix epoch. */
  readonly timestampMs: number;
  /** How many records started how long before `timestampMs`, oldest first. */
  readonly starts: readonly { readonly ageMs: number; readonly count: number }[];
  /** Number of permits that were granted to leaders, but whose records had not started yet. */
  readonly grantedCount: number;
}

/** Without a value, the record is a tombstone. */
export interface RateWindowRecord {
  readonly type: 'starts';
  readonly groupId: string;
  readonly value: StoredRateWindow | undefined;
}

/** The type code in the record's key. It is far above Kafka's codes to avoid collisions. */
export const RATE_WINDOW_KEY = 10_100;
const VALUE_VERSION = 0;

const keyFormat = new StoredFormat(string, { isExtensible: true });
const valueFormat = new StoredFormat(
  struct({
    timestampMs: int64,
    grantedCount: int64,
    starts: array(struct({ ageMs: int64, count: int64 }).inflexible()),
  }),
  { flexibleSince: 0, isExtensible: true },
);

export function encodeRateWindowRecord({ groupId, value }: RateWindowRecord): EncodedRecord {
  return {
    key: keyFormat.encode(groupId, RATE_WINDOW_KEY),
    value: valueFormat.encodeValue(value, VALUE_VERSION),
  };
}

/** Decodes the record. Throws `MalformedRecord` for invalid bytes or an unknown version. */
export function decodeRateWindowRecord(key: Uint8Array, value: Uint8Array | null): RateWindowRecord {
  const version = value === null ? VALUE_VERSION : versionOf(value);
  if (version !== VALUE_VERSION) throw new MalformedRecord(`has starts of the unknown version ${version}`);
  return { type: 'starts', groupId: keyFormat.decode(key), value: valueFormat.decodeValue(value) };
}
