// The record in `__share_group_state` that persists how a group's `share.max.active.records` is divided among
// its partitions. Kafka has no such record type.

import { MalformedRecord, StoredFormat, storedTypes, versionOf } from '@tidemark/codec';
import type { EncodedRecord } from '@tidemark/core';
import type { HeldSlots } from '../slot-table.ts';

const { array, int32, int64, string, struct } = storedTypes;

export interface StoredSlots {
  readonly partitions: readonly HeldSlots[];
}

/** Without a value, the record is a tombstone. */
export interface SlotsRecord {
  readonly type: 'slots';
  readonly groupId: string;
  readonly value: StoredSlots | undefined;
}

/** The type code in the record's key. It is far above Kafka's codes to avoid collisions. */
export const SLOTS_KEY = 10_110;
const VALUE_VERSION = 0;

const keyFormat = new StoredFormat(string, { isExtensible: true });
const heldSlots = struct({
  topicId: string,
  partition: int32,
  leaderEpoch: int32,
  sequence: int64,
  count: int32,
});
const valueFormat = new StoredFormat(struct({ partitions: array(heldSlots.inflexible()) }), {
  flexibleSince: 0,
  isExtensible: true,
});

export function encodeSlotsRecord({ groupId, value }: SlotsRecord): EncodedRecord {
  return { key: keyFormat.encode(groupId, SLOTS_KEY), value: valueFormat.encodeValue(value, VALUE_VERSION) };
}

/** Decodes the record. Throws `MalformedRecord` for invalid bytes or an unknown version. */
export function decodeSlotsRecord(key: Uint8Array, value: Uint8Array | null): SlotsRecord {
  const version = value === null ? VALUE_VERSION : versionOf(value);
  if (version !== VALUE_VERSION) throw new MalformedRecord(`has slots of the unknown version ${version}`);
  return { type: 'slots', groupId: keyFormat.decode(key), value: valueFormat.decodeValue(value) };
}
