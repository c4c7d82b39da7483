// Builds the batches that a restore writes to the internal topics. The same backup always yields batches with
// the same offsets, so an interrupted restore can continue where it stopped.

import type { MetadataImage } from '@tidemark/controller';
import {
  jobEventsTopicName,
  OFFSETS_TOPIC,
  SCHEDULES_TOPIC,
  TRANSACTIONS_TOPIC,
  type Failure,
  type ProducerId,
  type ObjectStore,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { decodeGroupRecord, encodeGroupRecord, restoredGroupRecord } from '@tidemark/group';
import { BatchBuilder, HELD_DUE_MS } from '@tidemark/record';
import { decodeScheduleRecord } from '@tidemark/schedule';
import { orThrow } from '@tidemark/tiering';
import { decodeTransactionRecord, encodeTransactionRecord, NO_PRODUCER_ID } from '@tidemark/transaction';
import type { StateChunk, StateRecord } from '../backup-format.ts';
import type { BackupContents } from './restore-types.ts';
import { stateChunks, type StoredBackup } from './stored-backups.ts';

export interface StateBatch {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  /**
   * The offset at which the batch must be appended, which equals the number of earlier records in its
   * partition.
   */
  readonly baseOffset: number;
  readonly bytes: Uint8Array;
}

type NewProducerId = () => Promise<ProducerId | Failure>;

/**
 * The maximum size of a batch, unless a single record is larger. Batches are small because delivering one
 * scheduled record reads its whole batch.
 */
const BATCH_BYTES = 64 * 1024;

export class RestoredStates {
  readonly #counts = { groupOffsets: 0, scheduledRecords: 0, recurringRecords: 0 };
  readonly #backup: StoredBackup;
  readonly #source: MetadataImage;
  readonly #nowMs: number;

  /** `source` is the metadata image that is stored in the backup. */
  constructor(backup: StoredBackup, source: MetadataImage, nowMs: number) {
    this.#backup = backup;
    this.#source = source;
    this.#nowMs = Math.floor(nowMs);
  }

  /**
   * Checks that all state objects can be read and decoded, and counts their contents. The counts can be too
   * high for a large state, which may contain several versions of a key. Rejects with ObjectStoreError or
   * TidemarkError.
   */
  async verify(
    store: ObjectStore,
  ): Promise<Pick<BackupContents, 'groupOffsets' | 'recurringRecords' | 'scheduledRecords'>> {
    const batches = this.batches(store, () => Promise.resolve(NO_PRODUCER_ID));
    while ((await batches.next()).done !== true) continue;
    return this.#counts;
  }

  /**
   * Yields the batches for all partitions of the internal topics, in the order in which they must be
   * appended. Rejects with ObjectStoreError or TidemarkError.
   */
  async *batches(store: ObjectStore, newProducerId: NewProducerId): AsyncGenerator<StateBatch> {
    let current: PartitionBatches | undefined;
    for await (const chunk of stateChunks(store, this.#backup)) {
      const { name } = this.#source.topicById(chunk.topicId)!;
      if (current?.topicId !== chunk.topicId || current.partition !== chunk.partition)
        current = new PartitionBatches(chunk, this.#nowMs);
      if (name === OFFSETS_TOPIC) yield* current.add(this.#groupRecords(chunk));
      else if (name === TRANSACTIONS_TOPIC) yield* current.add(await preparedRecords(chunk, newProducerId));
      else yield* current.add(name === SCHEDULES_TOPIC ? this.#scheduleRecords(chunk) : chunk.records);
    }
  }

  #groupRecords({ records }: StateChunk): readonly StateRecord[] {
    return records.flatMap(({ key, value }) => {
      const record = restoredGroupRecord(orThrow(decodeGroupRecord(key, value)).record, this.#nowMs);
      if (record?.type === 'offset' && value !== null) this.#counts.groupOffsets++;
      return record === undefined ? [] : [encodeGroupRecord(record)];
    });
  }

  #scheduleRecords({ records }: StateChunk): readonly StateRecord[] {
    return records.filter(({ key, value }) => {
      const { record } = orThrow(decodeScheduleRecord(key, value));
      if (record.type === 'recurring') this.#counts.recurringRecords++;
      if (record.type !== 'waiting') return true;
      if (record.dueMs === HELD_DUE_MS && !this.#hasEventLog(record.destination.topicId)) return false;
      this.#counts.scheduledRecords++;
      return true;
    });
  }

  /**
   * Returns true if the event log of the queue with this job topic is restored with its records. Without the
   * event log, a parent job that waits for its children would never be released, so the caller drops that
   * job.
   */
  #hasEventLog(topicId: TopicId): boolean {
    const jobs = this.#source.topicById(topicId);
    const events = jobs && this.#source.topicByName(jobEventsTopicName(jobs.name));
    if (events === undefined) return false;
    const { copiedTopics } = this.#backup.manifest;
    return (
      this.#source.remoteTopic(events.id) !== undefined ||
      copiedTopics.some((each) => each.topicId === events.id)
    );
  }
}

/**
 * Rewrites the state of prepared transactions so that each producer continues with a new producer ID. The
 * lost cluster may have issued later epochs of the old ID after the backup, and a client that still holds
 * such an epoch must stay fenced. The fields by which the application identifies the prepared transaction
 * stay unchanged.
 */
async function preparedRecords(
  { records }: StateChunk,
  newProducerId: NewProducerId,
): Promise<readonly StateRecord[]> {
  const restored: StateRecord[] = [];
  for (const each of records) {
    const { transactionalId, value } = orThrow(decodeTransactionRecord(each.key, each.value)).record;
    const nextProducerId = orThrow(await newProducerId());
    restored.push(encodeTransactionRecord({ transactionalId, value: value && { ...value, nextProducerId } }));
  }
  return restored;
}

class PartitionBatches {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly #nowMs: number;
  #nextOffset = 0;

  constructor({ topicId, partition }: StateChunk, nowMs: number) {
    this.topicId = topicId;
    this.partition = partition;
    this.#nowMs = nowMs;
  }

  *add(records: readonly StateRecord[]): Iterable<StateBatch> {
    const sizeOf = ({ key, value }: StateRecord): number => key.length + (value?.length ?? 0);
    for (let at = 0; at < records.length;) {
      const builder = new BatchBuilder({ capacityBytes: 1_024 });
      do builder.append(this.#nowMs, records[at]!.key, records[at]!.value);
      while (++at < records.length && builder.sizeBytes + sizeOf(records[at]!) <= BATCH_BYTES);
      yield {
        topicId: this.topicId,
        partition: this.partition,
        baseOffset: this.#nextOffset,
        bytes: builder.build(),
      };
      this.#nextOffset += builder.recordCount;
    }
  }
}
