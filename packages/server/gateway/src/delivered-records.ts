// The records of a consumer group that a client has received. A group stores one position for each partition, so a record is finished when it
// and all earlier ones of its partition are acknowledged.

import type { ConsumerRecord, OffsetToCommit, TopicPartition } from '@tidemark/client';
import { partitionName } from '@tidemark/core';

export interface UnacknowledgedRecord {
  readonly id: number;
  readonly at: Pick<ConsumerRecord<unknown, unknown>, 'leaderEpoch' | 'offset' | 'partition' | 'topic'>;
  readonly receivedMs: number;
}

/** The new position of a partition, and the records that are finished with it. */
export interface FinishedRecords {
  readonly position: OffsetToCommit;
  readonly ids: readonly number[];
}

interface Partition {
  /** The records that are not finished, in offset order. */
  readonly records: UnacknowledgedRecord[];
  unacknowledged: number;
}

export class DeliveredRecords {
  /** In the order of delivery. */
  readonly #unacknowledged = new Map<number, UnacknowledgedRecord>();
  readonly #partitions = new Map<string, Partition>();
  readonly #waiting = new Set<() => void>();

  /** The record that the client has had for the longest time. */
  get oldest(): UnacknowledgedRecord | undefined {
    const [first] = this.#unacknowledged.values();
    return first;
  }

  add(record: UnacknowledgedRecord): void {
    const name = nameOf(record.at);
    const partition = this.#partitions.get(name) ?? { records: [], unacknowledged: 0 };
    partition.records.push(record);
    partition.unacknowledged += 1;
    this.#partitions.set(name, partition);
    this.#unacknowledged.set(record.id, record);
  }

  /** Returns false if the client does not have the record, or has acknowledged it before. */
  acknowledge(id: number): boolean {
    const record = this.#unacknowledged.get(id);
    if (record === undefined) return false;
    this.#unacknowledged.delete(id);
    this.#partitions.get(nameOf(record.at))!.unacknowledged -= 1;
    this.#check();
    return true;
  }

  /** Removes the finished records and returns them by partition. */
  takeFinished(): readonly FinishedRecords[] {
    const finished: FinishedRecords[] = [];
    for (const { records } of this.#partitions.values()) {
      const open = records.findIndex(({ id }) => this.#unacknowledged.has(id));
      const done = records.splice(0, open < 0 ? records.length : open);
      const last = done.at(-1);
      if (last === undefined) continue;
      const { topic, partition, offset, leaderEpoch } = last.at;
      const position = { topic, partition, offset: offset + 1, leaderEpoch };
      finished.push({ position, ids: done.map(({ id }) => id) });
    }
    return finished;
  }

  /** Resolves when all records of these partitions are acknowledged or removed. */
  whenAcknowledged(partitions: readonly TopicPartition[]): Promise<void> {
    return new Promise((resolve) => {
      const check = (): void => {
        if (partitions.some((at) => (this.#partitions.get(nameOf(at))?.unacknowledged ?? 0) > 0)) return;
        this.#waiting.delete(check);
        resolve();
      };
      this.#waiting.add(check);
      check();
    });
  }

  /** Returns the number of removed records. Their acknowledgements have no effect any more. */
  remove(partitions: readonly TopicPartition[]): number {
    let count = 0;
    for (const at of partitions) {
      const records = this.#partitions.get(nameOf(at))?.records ?? [];
      for (const { id } of records) this.#unacknowledged.delete(id);
      this.#partitions.delete(nameOf(at));
      count += records.length;
    }
    this.#check();
    return count;
  }

  #check(): void {
    for (const check of [...this.#waiting]) check();
  }
}

const nameOf = ({ topic, partition }: TopicPartition): string => partitionName(topic, partition);
