// Takes one backup: determines the offsets of all partitions at one moment (the cut), stores the internal
// topics and the other topics' records up to these offsets, and writes the manifest.
//
// The manifest is written last, so a backup with a manifest is complete. The backup's prefix is registered
// with the controller before any object is written, so the leftovers of a failed attempt can be found.

import { backedUpImage, historyOf, imageEntriesCodec, type LogCopy } from '@tidemark/controller';
import { invariant, TidemarkError, type Failure } from '@tidemark/core';
import { CONTROLLER_TIMEOUT_MS, encodeObject, orThrow } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import {
  backupManifestCodec,
  MANIFEST_NAME,
  type BackupManifest,
  type PartitionCut,
} from '../backup-format.ts';
import type { LogCopies } from '../copy/log-copies.ts';
import { listBackupIds, type StoredBackup } from '../restore/stored-backups.ts';
import { planBackup } from './backup-plan.ts';
import type { ClusterCut, ClusterCuts } from './cluster-cut.ts';
import { hasPrepared, unstableOffset, type CutUploads } from './cut-uploads.ts';
import type { FailingCopies } from './failing-copies.ts';
import { storeStates } from './state-objects.ts';
import type { StateReader } from './state-reader.ts';

export interface BackupSources {
  readonly copies: LogCopies;
  readonly cuts: ClusterCuts;
  readonly failing: FailingCopies;
  readonly states: StateReader;
  readonly uploads: CutUploads;
}

/**
 * The maximum size of the metadata in a backup. A restore writes the metadata as one batch, which must fit
 * into a message between nodes.
 */
const MAX_METADATA_BYTES = 48 * 1024 * 1024;

/**
 * Makes one attempt to take a backup, and resolves with its prefix and manifest. Rejects with
 * ObjectStoreError or TidemarkError.
 */
export async function takeBackup(
  context: BackupContext,
  { copies, cuts, failing, states, uploads }: BackupSources,
): Promise<StoredBackup> {
  const { metadata } = context;
  const skipped = failing.beginAttempt();
  // Contact the object store before freezing commits, so that an attempt during an outage of the store fails
  // without pausing any traffic.
  const newest = await newestFolder(context);
  const whole = await cuts.take(skipped);
  const definitions = await encodeMetadata(context, whole);
  const last = whole.image.backups().at(-1)?.prefix;
  const isShared = last !== undefined && newest?.startsWith(historyOf(last)) === true && newest > last;
  const plan = await planBackup(context, states, whole, isShared);
  const { cut, heldPartitions, heldProducers, isPartial } = plan;
  const { prefix } = orThrow(
    await metadata.submit({ type: 'beginBackup', isShared, isPartial }, CONTROLLER_TIMEOUT_MS),
  );
  const [stored, copied] = await Promise.all([
    storeStates(context, states, plan, (name, bytes) => put(context, prefix + name, bytes)),
    // Copy the prepared transactions of tiered partitions now, rather than after the uploads. Once such a
    // transaction ends, its records may be removed from the local disk.
    copies.copy(cut, prefix, (each) =>
      hasPrepared(each) && cut.image.remoteTopic(each.topicId) !== undefined
        ? unstableOffset(each)
        : undefined,
    ),
  ]);
  failing.observe(copied.partitions);
  const uploaded = await uploads.upload(cut);
  const unstable = cut.partitions.filter(
    (each) => uploaded.get(each) !== undefined && !copied.partitions.has(each),
  );
  const late =
    unstable.length === 0
      ? undefined
      : await copies.copy({ ...cut, partitions: unstable }, prefix, (each) => uploaded.get(each));
  const manifest: BackupManifest = {
    ...definitions,
    takenMs: cut.takenMs,
    parent: cut.image.clusterRestore?.prefix ?? '',
    wholeBackup: (isPartial && cut.image.latestWholeBackup?.prefix) || '',
    partitions: [
      ...cut.partitions.map((each) => ({
        ...each,
        isUploaded: uploaded.has(each),
        copy: checkedCopy(
          each,
          uploaded.has(each),
          copied.partitions.get(each) ?? late?.partitions.get(each),
        ),
      })),
      ...heldPartitions,
    ],
    copiedTopics: copied.topics,
    heldProducers,
    states: stored,
  };
  invariant(
    manifest.partitions.length === whole.partitions.length + whole.offline.length,
    'each partition is either taken at the cut or held back',
  );
  // Do not write the manifest if another broker has begun a later backup, because this backup's objects may
  // already have been deleted as leftovers.
  orThrow(await metadata.readBarrier(CONTROLLER_TIMEOUT_MS));
  if (metadata.image.backups().at(-1)?.prefix !== prefix)
    throw new TidemarkError('INVALID_UPDATE_VERSION', 'Another broker has begun a later backup.');
  await put(context, prefix + MANIFEST_NAME, encodeObject(backupManifestCodec, manifest));
  orThrow(await metadata.submit({ type: 'completeBackup', prefix }, CONTROLLER_TIMEOUT_MS));
  await metadata.readBarrier(CONTROLLER_TIMEOUT_MS);
  copies.damaged.endRepairs(prefix);
  return { prefix, manifest };
}

/**
 * Returns a partition's copy, or throws if copying failed. For a tiered partition, the function also throws
 * if the copy lacks records of a prepared transaction, because a restore could not keep that transaction
 * open.
 */
function checkedCopy(
  { open, startOffset }: PartitionCut,
  isTiered: boolean,
  outcome: LogCopy | Failure | undefined,
): LogCopy | undefined {
  const copy = orThrow(outcome);
  if (copy === undefined || !isTiered) return copy;
  if (
    open.some(
      (each) => each.outcome === 'prepared' && Math.max(each.firstOffset, startOffset) < copy.startOffset,
    )
  )
    throw new TidemarkError(
      'OFFSET_NOT_AVAILABLE',
      'a prepared transaction has left the disk before it was copied',
    );
  return copy;
}

/**
 * Returns the prefix of the newest backup, complete or not, that the bucket contains in this cluster's backup
 * folder. Before the first backup, the function only checks that the store responds.
 */
async function newestFolder({ metadata, scanner: { store } }: BackupContext): Promise<string | undefined> {
  const last = metadata.image.backups().at(-1);
  if (last === undefined) {
    await store.list('');
    return undefined;
  }
  const history = historyOf(last.prefix);
  const name = (await listBackupIds(store, history)).at(-1);
  return name && `${history}${name}/`;
}

async function encodeMetadata(
  { cipher }: BackupContext,
  { image }: ClusterCut,
): Promise<Pick<BackupManifest, 'credentials' | 'entries' | 'users'>> {
  const { entries, credentials } = backedUpImage(image);
  const sizeBytes = [...entries, ...credentials].reduce(
    (sum, { key, value }) => sum + key.length + value.length,
    0,
  );
  if (sizeBytes > MAX_METADATA_BYTES) {
    const message = `The metadata has ${sizeBytes} bytes, and a restore can load only ${MAX_METADATA_BYTES}. Delete bindings or topics.`;
    throw new TidemarkError('MESSAGE_TOO_LARGE', message);
  }
  const users = listPasswordUsers(image);
  const encrypting =
    users.length === 0 ? undefined : cipher?.encrypt(encodeObject(imageEntriesCodec, credentials));
  return { entries, users, credentials: await encrypting };
}

/** The users that have a password. */
export const listPasswordUsers = ({ access }: ClusterCut['image']): readonly string[] =>
  [...new Set([...access.scram.values()].map(({ user }) => user))].filter((user) => user !== '');

async function put({ remoteLogs, scanner }: BackupContext, key: string, bytes: Uint8Array): Promise<void> {
  await remoteLogs.uploadQuota.acquire(bytes.length);
  await scanner.store.put(key, [bytes]);
}
