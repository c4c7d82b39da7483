// What a restore keeps of the records of one partition of `__consumer_offsets`. Groups lose their members, so that clients that are still
// running join again and continue at the restored offsets.

import type { TimestampMs } from '@tidemark/core';
import type { GroupRecord, PendingOffsetRecord } from './group-record.ts';
import { offsetKey } from './offset-key.ts';

export class RestoredGroups {
  readonly #committing: ReadonlySet<number>;
  readonly #nowMs: TimestampMs;
  /** In the order in which they were sent. */
  readonly #pending = new Map<string, PendingOffsetRecord>();

  /** `committing` has the producers whose commit was decided at the moment of the backup. The retention of offsets starts at `nowMs`. */
  constructor(committing: ReadonlySet<number>, nowMs: TimestampMs) {
    this.#committing = committing;
    this.#nowMs = nowMs;
  }

  /** Call this for each record, in order. Undefined drops the record. */
  restore(record: GroupRecord): GroupRecord | undefined {
    switch (record.type) {
      case 'offset':
      case 'consumerGroup':
      case 'targetEpoch':
      case 'sharedPartitions':
        return record;
      case 'group': {
        const empty = { members: [], leader: undefined, protocol: undefined, stateTimestampMs: this.#nowMs };
        return { ...record, value: record.value && { ...record.value, ...empty } };
      }
      case 'pendingOffset':
        this.#remember(record);
        return undefined;
      case 'consumerMember':
      case 'currentAssignment':
      case 'targetAssignment':
      case 'topicPattern':
        return undefined;
    }
  }

  /** The offsets of the decided transactions, which follow all other records. */
  finish(): readonly GroupRecord[] {
    return [...this.#pending.values()].map(({ groupId, topic, partition, value }) => ({
      type: 'offset',
      groupId,
      topic,
      partition,
      value: value!.offset,
    }));
  }

  #remember(record: PendingOffsetRecord): void {
    if (!this.#committing.has(record.producerId)) return;
    const key = `${record.producerId} ${offsetKey(record)} ${record.groupId}`;
    this.#pending.delete(key);
    if (record.value !== undefined) this.#pending.set(key, record);
  }
}
