// Writes the state objects of a backup, which contain the records of the internal topics.
//
// Each record is taken from the same moment as the partition, group or producer that it describes. For
// example, if a partition is carried over from the previous backup, so are its committed offsets. So no
// offset points beyond the records in the backup.

import type { MetadataImage } from '@tidemark/controller';
import {
  OFFSETS_TOPIC,
  SCHEDULES_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { decodeGroupRecord, encodeGroupRecord, SettledOffsets } from '@tidemark/group';
import { decodeShareStateRecord, shareStateKey } from '@tidemark/queue';
import { decodeScheduleRecord } from '@tidemark/schedule';
import { encodeObject, orThrow, padded } from '@tidemark/tiering';
import { decodeTransactionRecord } from '@tidemark/transaction';
import type { BackupContext } from '../backup-context.ts';
import {
  groupPart,
  partitionPart,
  STATE_TOPICS,
  stateObjectCodec,
  type BackupManifest,
  type PartitionCut,
  type StateChunk,
  type StateRecord,
} from '../backup-format.ts';
import { stateChunks } from '../restore/stored-backups.ts';
import type { BackupPlan } from './backup-plan.ts';
import type { ClusterCut } from './cluster-cut.ts';
import { coordinatorParts, producerPart } from './held-parts.ts';
import { LatestRecords, estimateRecordBytes } from './latest-records.ts';
import type { StateReader } from './state-reader.ts';

/** A state object is written when its records take this much memory. */
const MAX_STATE_BYTES = 8 * 1024 * 1024;

const maxStateBytes = ({ settings }: BackupContext): number =>
  Math.min(MAX_STATE_BYTES, settings.objectBytes);

/**
 * Writes the records of the internal topics as a series of objects, and resolves with their names and sizes
 * for the manifest. Rejects with ObjectStoreError or TidemarkError.
 */
export async function storeStates(
  context: BackupContext,
  reader: StateReader,
  plan: BackupPlan,
  put: (name: string, bytes: Uint8Array) => Promise<void>,
): Promise<BackupManifest['states']> {
  const stored: BackupManifest['states'][number][] = [];
  let [chunks, chunkBytes] = [[] as StateChunk[], 0];
  const store = async (): Promise<void> => {
    const [name, bytes] = [`state-${padded(stored.length)}`, encodeObject(stateObjectCodec, chunks)];
    [chunks, chunkBytes] = [[], 0];
    await put(name, bytes);
    stored.push({ name, sizeBytes: bytes.length });
  };
  for await (const chunk of mergedChunks(context, reader, plan)) {
    if (chunk.records.length > 0) chunks.push(chunk);
    for (const record of chunk.records) chunkBytes += estimateRecordBytes(record);
    if (chunkBytes >= maxStateBytes(context)) await store();
  }
  if (chunks.length > 0) await store();
  return stored;
}

/**
 * Yields the records of each internal partition, combining current records with the records that are carried
 * over from the previous backup. All backups store partitions in the same order, so one pass over the
 * previous backup is enough.
 */
async function* mergedChunks(
  context: BackupContext,
  reader: StateReader,
  plan: BackupPlan,
): AsyncGenerator<StateChunk> {
  const { cut, held, previous } = plan;
  const { image } = cut;
  const cuts = new Map(cut.partitions.map((each) => [partitionPart(each), each]));
  const older = previous && stateChunks(context.scanner.store, previous);
  let next = await older?.next();
  for (const { id: topicId, name, partitions } of STATE_TOPICS.flatMap(
    (each) => image.topicByName(each) ?? [],
  )) {
    const isHeld = (record: StateRecord): boolean =>
      held.size > 0 && describedParts(image, name, record).some((part) => held.has(part));
    const adapt = (record: StateRecord): StateRecord =>
      held.size > 0 && name === OFFSETS_TOPIC ? withoutLostShares(plan, record) : record;
    for (const { partition } of partitions) {
      const part = partitionPart({ topicId, partition });
      const current = cuts.get(part);
      if (current !== undefined)
        for await (const records of currentRecords(context, reader, cut, current))
          yield { topicId, partition, records: records.filter((each) => !isHeld(each)).map(adapt) };
      for (; next?.done === false; next = await older!.next()) {
        const chunk = next.value;
        if (image.topicById(chunk.topicId) === undefined) continue;
        if (partitionPart(chunk) !== part) break;
        yield current === undefined ? chunk : { ...chunk, records: chunk.records.filter(isHeld) };
      }
    }
  }
}

async function* currentRecords(
  context: BackupContext,
  reader: StateReader,
  cut: ClusterCut,
  partition: PartitionCut,
): AsyncGenerator<readonly StateRecord[]> {
  const { name } = cut.image.topicById(partition.topicId)!;
  if (name === TRANSACTIONS_TOPIC) {
    yield cut.transactions.flatMap((each) => (each.partition === partition.partition && each.prepared) || []);
    return;
  }
  const offsets = new SettledOffsets(cut.outcome);
  const isKept = ({ key, value }: StateRecord): boolean =>
    name !== OFFSETS_TOPIC || offsets.keeps(orThrow(decodeGroupRecord(key, value)).record);
  const latest = new LatestRecords(true);
  for await (const records of reader.read(cut, partition, 'state')) {
    for (const record of records) latest.add(record);
    if (latest.sizeBytes >= maxStateBytes(context)) yield latest.take().filter(isKept);
  }
  yield [...latest.take().filter(isKept), ...offsets.finish().map(encodeGroupRecord)];
}

/**
 * Corrects a share group's list of initialized partitions. If a partition's delivery state has to be carried
 * over from the previous backup but did not exist then, the new backup lacks that state. Marking the
 * partition as initializing makes the restored group create the state again, at the start of the partition.
 */
function withoutLostShares({ cut, held, previousShareKeys }: BackupPlan, stored: StateRecord): StateRecord {
  const { record } = orThrow(decodeGroupRecord(stored.key, stored.value));
  if (record.type !== 'sharedPartitions' || record.value === undefined) return stored;
  const { groupId, value } = record;
  const isLost = (topicId: TopicId, partition: number): boolean => {
    const id = { groupId, topicId, partition: partition as PartitionIndex };
    const parts = [partitionPart(id), ...coordinatorParts(cut.image, SHARE_STATE_TOPIC, shareStateKey(id))];
    return parts.some((part) => held.has(part)) && previousShareKeys?.has(shareStateKey(id)) !== true;
  };
  const select = (areLost: boolean) =>
    value.initialized.flatMap((topic) => {
      const partitions = topic.partitions.filter((each) => isLost(topic.topicId, each) === areLost);
      return partitions.length === 0 ? [] : { ...topic, partitions };
    });
  const initializing = [...value.initializing, ...select(true).map((topic) => ({ ...topic, heardAtMs: 0 }))];
  return encodeGroupRecord({ ...record, value: { ...value, initializing, initialized: select(false) } });
}

/**
 * Returns the keys of the partitions, groups and producers that a record of an internal topic describes. If
 * any of them is carried over from the previous backup, the record is too.
 */
function describedParts(image: MetadataImage, topic: string, { key, value }: StateRecord): readonly string[] {
  if (topic === SHARE_STATE_TOPIC) {
    const { record } = orThrow(decodeShareStateRecord(key, value));
    if (!('id' in record)) return [groupPart(record.groupId)];
    const { groupId } = record.id;
    // A share state must come from the same backup as its group's own records, because the group has to know
    // of every state that it owns. States with an empty group ID track job IDs and belong to no group.
    const group =
      groupId === '' ? [] : [groupPart(groupId), ...coordinatorParts(image, OFFSETS_TOPIC, groupId)];
    return [...group, partitionPart(record.id)];
  }
  if (topic === SCHEDULES_TOPIC) {
    const { record } = orThrow(decodeScheduleRecord(key, value));
    return record.type === 'producer' ? [] : [partitionPart(record.destination)];
  }
  if (topic === TRANSACTIONS_TOPIC)
    return [producerPart(orThrow(decodeTransactionRecord(key, value)).record.value!.producerId)];
  const { record } = orThrow(decodeGroupRecord(key, value));
  const group = groupPart(record.groupId);
  if (record.type !== 'offset' && record.type !== 'pendingOffset') return [group];
  const topicId = image.topicByName(record.topic)?.id;
  return topicId === undefined ? [group] : [group, partitionPart({ topicId, partition: record.partition })];
}
