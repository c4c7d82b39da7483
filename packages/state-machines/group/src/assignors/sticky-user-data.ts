// `userData` of the sticky assignor (Kafka's StickyAssignorUserData v1): the member's previous partitions and
// their generation. v0 has no generation.

import { MalformedRecord, StoredFormat, storedTypes } from '@tidemark/codec';
import type { TopicPartition } from '@tidemark/core';
import { topicPartitions } from '../consumer-protocol.ts';

const { int32, struct } = storedTypes;

export interface StickyUserData {
  readonly ownedPartitions: readonly TopicPartition[];
  readonly generation: number;
}

const format = new StoredFormat(
  struct({ ownedPartitions: topicPartitions, generation: int32.or(-1).since(1) }),
  { lastVersion: 1, omitsVersion: true },
);

export const encodeStickyUserData = (data: StickyUserData): Uint8Array => format.encode(data, 1);

/**
 * Returns undefined for other data, since other assignors use the same field. Only stickiness is lost then.
 */
export function decodeStickyUserData(bytes: Uint8Array | undefined): StickyUserData | undefined {
  return bytes && (decodeAs(bytes, 1) ?? decodeAs(bytes, 0));
}

function decodeAs(bytes: Uint8Array, version: number): StickyUserData | undefined {
  try {
    return format.decode(bytes, version);
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
