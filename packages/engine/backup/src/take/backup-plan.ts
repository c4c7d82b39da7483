// Decides which partitions and groups a backup takes at the current moment (the cut), and which it holds
// back, meaning that it carries them over from the previous backup. If no partition is offline, nothing is
// held back and planning reads nothing.

import { imageFromEntries, type MetadataImage } from '@tidemark/controller';
import {
  isInternalTopic,
  partitionName,
  SHARE_STATE_TOPIC,
  TidemarkError,
  TRANSACTIONS_TOPIC,
  type ObjectStore,
  type TopicId,
  type TopicIdPartition,
} from '@tidemark/core';
import { decodeShareStateRecord, shareStateKey, type SharePartitionId } from '@tidemark/queue';
import { orThrow } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import {
  EMPTY_CUT,
  partitionPart,
  type ProducerLink,
  type StateRecord,
  type StoredPartition,
} from '../backup-format.ts';
import { BackupScope } from '../copy/backup-scope.ts';
import { readIntactBackup, stateChunks, type StoredBackup } from '../restore/stored-backups.ts';
import type { ClusterCut } from './cluster-cut.ts';
import { findHeldParts, producerPart, type HeldParts } from './held-parts.ts';
import { ProducerLinks } from './producer-links.ts';
import type { StateReader } from './state-reader.ts';

export interface BackupPlan {
  /**
   * The current positions of the partitions, excluding partitions that are carried over from the previous
   * backup.
   */
  readonly cut: ClusterCut;
  readonly held: HeldParts;
  readonly heldPartitions: readonly StoredPartition[];
  readonly heldProducers: readonly ProducerLink[];
  /**
   * True if the backup carries over older data because a partition is offline. Offline partitions of topics
   * that are excluded from backups do not count.
   */
  readonly isPartial: boolean;
  /**
   * The backup from which data that depends on an offline partition is carried over. If there is no such
   * backup, that data is stored as empty.
   */
  readonly previous?: StoredBackup | undefined;
  /** The keys of the share-partition states that the previous backup contains. */
  readonly previousShareKeys?: ReadonlySet<string>;
}

/**
 * Plans a backup for this cut. `isShared` is true if a clone of this cluster has written to the same backup
 * folder; the earlier backups then belong to the clone, and nothing can be carried over from them. Rejects
 * with ObjectStoreError or TidemarkError.
 */
export async function planBackup(
  context: BackupContext,
  reader: StateReader,
  cut: ClusterCut,
  isShared: boolean,
): Promise<BackupPlan> {
  const { image, offline } = cut;
  if (offline.length === 0)
    return { cut, held: new Map(), heldPartitions: [], heldProducers: [], isPartial: false };
  const { store } = context.scanner;
  const scope = new BackupScope(context.config, image);
  const includes = (topicId: TopicId): boolean => {
    const topic = image.topicById(topicId)!;
    return isInternalTopic(topic.name) || scope.includes(topic);
  };
  const missing = offline.find(({ topicId }) => includes(topicId));
  const latest = image.latestBackup;
  const previous =
    latest === undefined || isShared ? undefined : await readIntactBackup(store, latest.prefix);
  // Fail if an offline partition cannot be carried over although an older backup exists. The new backup would
  // store the partition as empty, and supersede a backup that contains its records.
  const hasOlderBackup = latest !== undefined || image.clusterRestore !== undefined;
  if (missing !== undefined && previous === undefined && hasOlderBackup)
    throw cannotHold(
      image,
      missing,
      'this cluster has no intact backup of its own from which to take it over',
    );

  const previousCuts = previous?.manifest.partitions ?? [];
  const cuts = new Map(previousCuts.map((each) => [partitionPart(each), each]));
  const { prepared, shareStates } = await previousStates(store, image, previous);
  const heldProducers = previous?.manifest.heldProducers ?? [];
  const links = new ProducerLinks(reader, cut, { cuts, heldProducers, prepared });
  const producers = missing === undefined ? [] : await links.find();
  const held = findHeldParts({
    image,
    isIncluded: includes,
    offline,
    producers,
    scheduling: cut.partitions.filter(({ hasSchedules }) => hasSchedules),
    previousCuts,
    previousShareStates: shareStates,
  });
  return {
    cut: { ...cut, partitions: cut.partitions.filter((each) => !held.has(partitionPart(each))) },
    held,
    heldPartitions: heldPartitions(cut, held, cuts, previous, includes),
    heldProducers: producers.filter(
      (each) => held.has(producerPart(each.producerId)) && links.isLasting(each),
    ),
    isPartial: missing !== undefined,
    previous,
    previousShareKeys: new Set(shareStates.map(shareStateKey)),
  };
}

function heldPartitions(
  { image, offline, partitions }: ClusterCut,
  held: HeldParts,
  previousCuts: ReadonlyMap<string, StoredPartition>,
  previous: StoredBackup | undefined,
  includes: (topicId: TopicId) => boolean,
): readonly StoredPartition[] {
  const before = previous && orThrow(imageFromEntries(previous.manifest.entries));
  return [...offline, ...partitions].flatMap(({ topicId, partition }) => {
    const part = partitionPart({ topicId, partition });
    const [by, stored] = [held.get(part), previousCuts.get(part)];
    if (by === undefined) return [];
    if (stored === undefined) return { ...EMPTY_CUT, topicId, partition, held: { by, takenMs: -1 } };
    if (
      stored.highWatermark > 0 &&
      includes(topicId) &&
      before!.remoteTopic(topicId)?.prefix !== image.remoteTopic(topicId)?.prefix
    )
      throw cannotHold(
        image,
        by,
        `the tiering of ${image.topicById(topicId)!.name} has changed since the last backup`,
      );
    return { ...stored, held: { by, takenMs: stored.held?.takenMs ?? previous!.manifest.takenMs } };
  });
}

async function previousStates(
  store: ObjectStore,
  image: MetadataImage,
  previous: StoredBackup | undefined,
): Promise<{ readonly prepared: readonly StateRecord[]; readonly shareStates: readonly SharePartitionId[] }> {
  const prepared: StateRecord[] = [];
  const shareStates = new Map<string, SharePartitionId>();
  for await (const { topicId, records } of previous === undefined ? [] : stateChunks(store, previous)) {
    const topic = image.topicById(topicId)?.name;
    for (const { key, value } of records) {
      if (topic === TRANSACTIONS_TOPIC) prepared.push({ key, value });
      if (topic !== SHARE_STATE_TOPIC) continue;
      const { record } = orThrow(decodeShareStateRecord(key, value));
      if ('id' in record) shareStates.set(shareStateKey(record.id), record.id);
    }
  }
  return { prepared, shareStates: [...shareStates.values()] };
}

const cannotHold = (image: MetadataImage, { topicId, partition }: TopicIdPartition, why: string) =>
  new TidemarkError(
    'LEADER_NOT_AVAILABLE',
    `${partitionName(image.topicById(topicId)!.name, partition)} is offline, and ${why}`,
  );
