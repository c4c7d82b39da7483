// Deletes the backups that earlier clusters left in the bucket, after a restore or a start from older
// volumes.
//
// Nothing is deleted until this cluster has taken a backup of its own with no partition offline. If an
// earlier backup contains data that the new backup lacks, the operator must also accept that loss. Repeating
// the request continues an interrupted deletion.

import { imageFromEntries } from '@tidemark/controller';
import { partitionName, TidemarkError, type ObjectStore } from '@tidemark/core';
import { currentImage, deleteObjects, listFolderNames, listSizes, orThrow } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { MANIFEST_NAME, partitionPart, type BackupManifest } from '../backup-format.ts';
import { deletedTopics, namesText } from './cluster-restore.ts';
import { pendingDownloads } from './pending-downloads.ts';
import {
  backupId,
  latestBackup,
  listBackupIds,
  otherHistories,
  readBackup,
  readIntactBackup,
  type StoredBackup,
} from './stored-backups.ts';

/** A request to delete the backups of earlier clusters. `backup.proto` documents the fields. */
export interface PruneRequest {
  readonly sourceCluster: string;
  readonly acceptedLosses: readonly string[];
}

interface History {
  readonly folder: string;
  readonly latest: StoredBackup | undefined;
}

/**
 * Takes a new backup, deletes the backups of earlier clusters, and resolves with the deleted folders. Rejects
 * with ObjectStoreError or TidemarkError.
 */
export async function pruneBackups(
  context: BackupContext,
  request: PruneRequest,
  takeBackup: () => Promise<unknown>,
): Promise<string[]> {
  const { store } = context.scanner;
  // Take a fresh backup first. Objects of an existing backup may have disappeared, whereas a new backup has
  // just checked that all its objects exist.
  await takeBackup();
  const image = await currentImage(context);
  const own =
    image.latestBackup?.isPartial === false ? await readBackup(store, image.latestBackup.prefix) : undefined;
  if (own === undefined || [...pendingDownloads(image)].length > 0)
    throw backupsKeptError(
      'a part of this cluster is held back or is being restored. Check "tidemark backup status".',
    );

  const histories: History[] = [];
  for (const folder of await otherHistories(store, image, request.sourceCluster)) {
    // Some stores keep listing a folder after its last object was deleted.
    if ((await keysBelow(store, folder).next()).done === true) continue;
    histories.push({ folder, latest: await latestBackup(store, folder, '', readIntactBackup) });
  }
  const ancestors = [own.manifest.parent];
  for (const prefix of ancestors) {
    const parent = histories.find(({ latest }) => latest?.prefix === prefix)?.latest!.manifest.parent;
    if (parent !== undefined && !ancestors.includes(parent)) ancestors.push(parent);
  }
  const losses: string[] = [];
  for (const { folder, latest } of histories) {
    // The operator accepts a loss by naming the latest backup in the folder. If that folder's cluster is
    // still running, its next backup changes the ID, which invalidates the consent.
    const id = backupId(latest?.prefix ?? folder);
    if (request.acceptedLosses.includes(id)) continue;
    const loss =
      latest !== undefined && ancestors.includes(latest.prefix)
        ? await findLoss(context, request, latest.manifest, own.manifest)
        : 'a backup from which this cluster was not restored, and its cluster may still be running';
    if (loss !== undefined) losses.push(`${folder} has ${loss}. To give that up, add --accept-loss=${id}`);
  }
  if (losses.length > 0) throw backupsKeptError(losses.join('\n'));

  // Delete the oldest ancestors first. Each backup names only its direct parent, so if an interrupted
  // deletion left a gap in the chain, a restore could not tell that this cluster supersedes the older ones.
  const age = ({ latest }: History): number => ancestors.findIndex((each) => each === latest?.prefix);
  for (const history of histories.toSorted((one, other) => age(other) - age(one)))
    await deleteHistory(store, history);
  return histories.map(({ folder }) => folder);
}

const backupsKeptError = (why: string): TidemarkError =>
  new TidemarkError('POLICY_VIOLATION', `Earlier backups are kept: ${why}`);

/**
 * Describes the data that exists in the backup from which this cluster was restored, but not in the cluster's
 * own backup, such as records that expired during the outage. Resolves with undefined if nothing would be
 * lost.
 */
async function findLoss(
  context: BackupContext,
  request: PruneRequest,
  restored: BackupManifest,
  own: BackupManifest,
): Promise<string | undefined> {
  const source = orThrow(imageFromEntries(restored.entries));
  const starts = new Map(
    own.partitions.map((each) => [
      partitionPart(each),
      each.isUploaded ? each.startOffset : each.copy?.startOffset,
    ]),
  );
  const partitions = restored.partitions
    .filter(
      ({ copy, ...id }) =>
        copy !== undefined &&
        copy.sizeBytes > 0 &&
        copy.startOffset < (starts.get(partitionPart(id)) ?? Infinity),
    )
    .map(({ topicId, partition }) => partitionName(source.topicById(topicId)!.name, partition));
  const keptUsers = new Set(usersWithPasswords(own));
  const found = Object.entries({
    'expired, deleted or excluded records of': partitions,
    'the passwords of': usersWithPasswords(restored).filter((user) => !keptUsers.has(user)),
    'the note that keeps a repeated restore from bringing back the deleted topics': await deletedTopics(
      context,
      request,
      source,
    ),
  }).flatMap(([what, names]) => (names.length === 0 ? [] : `${what} ${namesText(names)}`));
  return found.join(', and ') || undefined;
}

const usersWithPasswords = ({ credentials, users }: BackupManifest): readonly string[] =>
  credentials === undefined ? [] : users;

/**
 * Deletes all backups in a folder. The latest manifest is deleted last, so that a retry after an interruption
 * can still read it and reaches the same decision.
 */
async function deleteHistory(store: ObjectStore, { folder, latest }: History): Promise<void> {
  const lastKey = latest && latest.prefix + MANIFEST_NAME;
  const deleteOthers = (keys: readonly string[]) =>
    deleteObjects(
      store,
      keys.filter((key) => key !== lastKey),
    );
  await deleteOthers((await listBackupIds(store, folder)).map((id) => `${folder}${id}/${MANIFEST_NAME}`));
  for await (const keys of keysBelow(store, folder)) await deleteOthers(keys);
  if (lastKey !== undefined) await store.delete(lastKey);
}

/** Walks `folder` recursively, and yields the object keys of each non-empty folder. */
async function* keysBelow(store: ObjectStore, folder: string): AsyncGenerator<readonly string[]> {
  const sizes = await listSizes(store, folder);
  if (sizes.size > 0) yield [...sizes.keys()];
  for (const name of await listFolderNames(store, folder)) yield* keysBelow(store, `${folder}${name}/`);
}
