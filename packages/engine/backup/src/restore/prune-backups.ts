// Deletes the backups that earlier clusters have left in the bucket, after a restore or a start from older volumes.
// Contract: nothing is deleted before this cluster has taken a whole backup, or while an earlier backup has anything
// that this one lacks and the operator has not given up. The same request continues an interrupted deletion.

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

/** `backup.proto` describes the fields. */
export interface PruneRequest {
  readonly sourceCluster: string;
  readonly acceptedLosses: readonly string[];
}

interface History {
  readonly folder: string;
  readonly latest: StoredBackup | undefined;
}

/** Resolves with the deleted folders. Rejects with ObjectStoreError or TidemarkError. */
export async function pruneBackups(
  context: BackupContext,
  request: PruneRequest,
  takeBackup: () => Promise<unknown>,
): Promise<string[]> {
  const { store } = context.scanner;
  // An existing backup is not enough, because only a new one has just found all its objects.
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
    // The ID changes with each backup, so consent that was given for a running cluster soon expires.
    const id = backupId(latest?.prefix ?? folder);
    if (request.acceptedLosses.includes(id)) continue;
    const loss =
      latest !== undefined && ancestors.includes(latest.prefix)
        ? await findLoss(context, request, latest.manifest, own.manifest)
        : 'a backup from which this cluster was not restored, and its cluster may still be running';
    if (loss !== undefined) losses.push(`${folder} has ${loss}. To give that up, add --accept-loss=${id}`);
  }
  if (losses.length > 0) throw backupsKeptError(losses.join('\n'));

  // Without the history between them, a restore could not tell that this cluster has replaced an older one.
  const age = ({ latest }: History): number => ancestors.findIndex((each) => each === latest?.prefix);
  for (const history of histories.toSorted((one, other) => age(other) - age(one)))
    await deleteHistory(store, history);
  return histories.map(({ folder }) => folder);
}

const backupsKeptError = (why: string): TidemarkError =>
  new TidemarkError('POLICY_VIOLATION', `Earlier backups are kept: ${why}`);

/** Describes what only the restored backup has. For example, its records may have expired during the outage. */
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

/** The latest manifest goes last, so that a repeated request comes to the same decision. */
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

/** Yields the keys of each folder that has any. */
async function* keysBelow(store: ObjectStore, folder: string): AsyncGenerator<readonly string[]> {
  const sizes = await listSizes(store, folder);
  if (sizes.size > 0) yield [...sizes.keys()];
  for (const name of await listFolderNames(store, folder)) yield* keysBelow(store, `${folder}${name}/`);
}
