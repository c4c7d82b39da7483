// `userData` of the sticky assignor (Kafka's StickyAssignorUserData v1): the member's previous partitions and their generation. v0 has no
// generation.

import { MalformedRecord, KafkaReader, KafkaWriter } from '@tidemark/codec';
import type { TopicPartition } from '@tidemark/core';
import { readPartitions, writePartitions } from '../consumer-protocol.ts';

export interface StickyUserData {
  readonly ownedPartitions: readonly TopicPartition[];
  readonly generation: number;
}

export function encodeStickyUserData({ ownedPartitions, generation }: StickyUserData): Uint8Array {
  const writer = new KafkaWriter();
  writePartitions(writer, ownedPartitions);
  writer.int32(generation);
  return writer.finish();
}

/** Returns undefined for other data, since other assignors use the same field. Only stickiness is lost then. */
export function decodeStickyUserData(bytes: Uint8Array | undefined): StickyUserData | undefined {
  if (bytes === undefined) return undefined;
  try {
    const reader = new KafkaReader(bytes);
    const ownedPartitions = readPartitions(reader);
    const generation = reader.left === 0 ? -1 : reader.int32();
    return reader.left === 0 ? { ownedPartitions, generation } : undefined;
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
