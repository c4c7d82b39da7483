// What a backup keeps of the offsets that unfinished transactions have sent to one partition of
// `__consumer_offsets`.

import type { GroupRecord, PendingOffsetRecord } from './group-record.ts';
import { offsetKey } from './offset-key.ts';

type Outcomes = (producerId: number) => 'committing' | 'prepared' | 'undecided';

export class SettledOffsets {
  readonly #outcome: Outcomes;
  /**
   * The pending offsets of transactions whose commit is decided, in the order in which the offsets were sent.
   */
  readonly #committing = new Map<string, PendingOffsetRecord>();

  constructor(outcome: Outcomes) {
    this.#outcome = outcome;
  }

  /** Call this for each record, in order. Only the offsets of prepared transactions stay pending. */
  keeps(record: GroupRecord): boolean {
    if (record.type !== 'pendingOffset') return true;
    const outcome = this.#outcome(record.producerId);
    if (outcome === 'committing') {
      const key = `${record.producerId} ${offsetKey(record)} ${record.groupId}`;
      this.#committing.delete(key);
      if (record.value !== undefined) this.#committing.set(key, record);
    }
    return outcome === 'prepared';
  }

  /** The offsets of the transactions whose commit is decided. They follow all other records. */
  finish(): readonly GroupRecord[] {
    return [...this.#committing.values()].map(({ groupId, topic, partition, value }) => ({
      type: 'offset',
      groupId,
      topic,
      partition,
      value: value!.offset,
    }));
  }
}
