// The record of `__share_group_state` with the recent starts of a group that has a rate limit. Kafka does not have it.

import { KafkaReader, KafkaWriter, MalformedRecord } from '@tidemark/codec';
import type { EncodedRecord } from '@tidemark/core';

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

export function encodeStartsRecord({ groupId, value }: StartsRecord): EncodedRecord {
  const key = new KafkaWriter();
  key.int16(STARTS_KEY);
  key.string(groupId);
  if (value === undefined) return { key: key.finish(), value: null };
  const writer = new KafkaWriter();
  writer.int16(VALUE_VERSION);
  writer.int64(value.timestampMs);
  writer.int64(value.grantedCount);
  writer.compactArray(value.starts, ({ ageMs, count }) => {
    writer.int64(ageMs);
    writer.int64(count);
  });
  writer.taggedFields([]);
  return { key: key.finish(), value: writer.finish() };
}

/** `key` is positioned after its type. Throws `MalformedRecord`. */
export function decodeStartsRecord(key: KafkaReader, value: Uint8Array | null): StartsRecord {
  const groupId = key.string();
  if (value === null) return { type: 'starts', groupId, value: undefined };
  const reader = new KafkaReader(value);
  const version = reader.int16();
  if (version !== VALUE_VERSION) throw new MalformedRecord(`has starts of the unknown version ${version}`);
  const timestampMs = reader.int64();
  const grantedCount = reader.int64();
  const starts = reader.compactArray(() => ({ ageMs: reader.int64(), count: reader.int64() }));
  reader.taggedFields();
  return { type: 'starts', groupId, value: { timestampMs, starts, grantedCount } };
}
