// What a restore keeps of the records of one partition of `__consumer_offsets`. Groups lose their members, so
// that clients that are still running join again and continue at the restored offsets.

import type { TimestampMs } from '@tidemark/core';
import type { GroupRecord } from './group-record.ts';

/**
 * Returns the record as the restored cluster stores it, or undefined to drop it. Classic groups become empty
 * at `nowMs`, which starts the retention period of their offsets.
 */
export function restoredGroupRecord(record: GroupRecord, nowMs: TimestampMs): GroupRecord | undefined {
  switch (record.type) {
    case 'offset':
    case 'pendingOffset':
    case 'consumerGroup':
    case 'targetEpoch':
    case 'sharedPartitions':
      return record;
    case 'group': {
      const empty = { members: [], leader: undefined, protocol: undefined, stateTimestampMs: nowMs };
      return { ...record, value: record.value && { ...record.value, ...empty } };
    }
    case 'consumerMember':
    case 'currentAssignment':
    case 'targetAssignment':
    case 'topicPattern':
      return undefined;
  }
}
