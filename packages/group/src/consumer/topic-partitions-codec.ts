// Encodes sets of partitions and optional numbers, as the records of groups with the new protocol contain them.

import { KafkaReader, KafkaWriter } from '@tidemark/codec';
import type { OwnedPartitions } from './consumer-record.ts';
import { partitionKey, partitionsByTopic, type PartitionKey, type PartitionSet } from './partition-key.ts';

const EPOCHS_TAG = 0;

export function int64(value: number): Uint8Array {
  const writer = new KafkaWriter();
  writer.int64(value);
  return writer.finish();
}

/** Returns 0 if the field is missing. */
export function taggedInt64(reader: KafkaReader, tag: number): number {
  const bytes = reader.taggedFields().get(tag);
  return bytes === undefined ? 0 : new KafkaReader(bytes).int64();
}

export function writeTopics(writer: KafkaWriter, partitions: PartitionSet | OwnedPartitions): void {
  writer.compactArray([...partitionsByTopic(partitions.keys())], ([topicId, indexes]) => {
    writer.uuid(topicId);
    writer.compactArray(indexes, (index) => writer.int32(index));
    if (!('get' in partitions)) {
      writer.taggedFields([]);
      return;
    }
    const epochs = new KafkaWriter();
    epochs.compactArray(indexes, (index) => epochs.int32(partitions.get(partitionKey(topicId, index))!));
    writer.taggedFields([[EPOCHS_TAG, epochs.finish()]]);
  });
}

/** Before Kafka 4.3, partitions have no epoch of their own. They get that of the member. */
export function readTopics(reader: KafkaReader, memberEpoch: number): OwnedPartitions {
  const owned = new Map<PartitionKey, number>();
  reader.compactArray(() => {
    const topicId = reader.uuid();
    const partitions = reader.compactArray(() => reader.int32());
    const bytes = reader.taggedFields().get(EPOCHS_TAG);
    const epochs = bytes === undefined ? undefined : new KafkaReader(bytes);
    const known = epochs?.compactArray(() => epochs.int32()) ?? [];
    partitions.forEach((partition, at) => {
      owned.set(partitionKey(topicId, partition), known[at] ?? Math.max(memberEpoch, 0));
    });
  });
  return owned;
}
