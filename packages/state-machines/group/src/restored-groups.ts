// What a restore keeps of the records of one partition of `__consumer_offsets`. Groups lose their members, so that clients that are still
// running join again and continue at the restored offsets.

import type { TimestampMs } from '@tidemark/core';
import type { GroupRecord } from './group-record.ts';

/** Undefined drops the record. The retention of offsets starts at `nowMs`. */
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
