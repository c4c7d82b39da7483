// The record of `__share_group_state` with the recent starts of a group that has a rate limit. Kafka does not have it.

import { MalformedRecord, StoredFormat, storedTypes, versionOf } from '@tidemark/codec';
import type { EncodedRecord } from '@tidemark/core';

const { array, int64, string, struct } = storedTypes;

export interface StoredStarts {
  /** When they were stored, in ms since the Unix epoch. */
  readonly timestampMs: number;
  /** The oldest first. */
  readonly starts: readonly { readonly ageMs: number; readonly count: number }[];
  /** Permits whose records had not started yet. */
  readonly grantedCount: number;
}

/** Without a value, the record is a tombstone. */
export interface StartsRecord {
  readonly type: 'starts';
  readonly groupId: string;
  readonly value: StoredStarts | undefined;
}

/** The type of the key, far from those of Kafka. */
export const STARTS_KEY = 10_100;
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

export function encodeStartsRecord({ groupId, value }: StartsRecord): EncodedRecord {
  return { key: keyFormat.encode(groupId, STARTS_KEY), value: valueFormat.encodeValue(value, VALUE_VERSION) };
}

/** Throws `MalformedRecord`. */
export function decodeStartsRecord(key: Uint8Array, value: Uint8Array | null): StartsRecord {
  const version = value === null ? VALUE_VERSION : versionOf(value);
  if (version !== VALUE_VERSION) throw new MalformedRecord(`has starts of the unknown version ${version}`);
  return { type: 'starts', groupId: keyFormat.decode(key), value: valueFormat.decodeValue(value) };
}
