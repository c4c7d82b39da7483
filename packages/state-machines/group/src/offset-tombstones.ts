// Records that remove committed offsets.

import type { TopicPartition } from '@tidemark/core';
import type { GroupId } from './group-ids.ts';
import type { CommittedOffset, OffsetRecord } from './group-record.ts';
import { parseOffsetKey } from './offset-key.ts';

/** Tombstones for the first `maxRecords` matching offsets. */
export function offsetTombstones(
  groupId: GroupId,
  offsets: ReadonlyMap<string, CommittedOffset>,
  maxRecords = Infinity,
  matches: (topicPartition: TopicPartition, value: CommittedOffset) => boolean = () => true,
): readonly OffsetRecord[] {
  const records: OffsetRecord[] = [];
  for (const [key, value] of offsets) {
    if (records.length >= maxRecords) break;
    const { topic, partition } = parseOffsetKey(key);
    if (matches({ topic, partition }, value)) {
      records.push({ type: 'offset', groupId, topic, partition, value: undefined });
    }
  }
  return records;
}
