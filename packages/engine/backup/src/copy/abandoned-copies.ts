// Deletes the log copies of topics that were deleted, excluded from backups or switched to tiered storage. No
// leader cleans up these folders any more.
//
// The backups that use an object are always consecutive. So if the first remaining backup that could use an
// object does not contain its topic, no later backup uses the object either.

import { historyOf } from '@tidemark/controller';
import type { ObjectStore, TopicId } from '@tidemark/core';
import { deleteObjects, listFolderNames, listPartitions, listSizes } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { readIntactBackup } from '../restore/stored-backups.ts';
import { BackupScope } from './backup-scope.ts';
import { firstBackupMs, logsFolder } from './copy-format.ts';

/**
 * Deletes the unused objects of topics that backups no longer copy. Call this function after deleting old
 * backups. Rejects with ObjectStoreError.
 */
export async function deleteAbandonedCopies({
  config,
  metadata: { image },
  scanner: { store },
}: BackupContext): Promise<void> {
  const [oldest] = image.backups();
  if (oldest === undefined) return;
  const [folder, scope] = [logsFolder(historyOf(oldest.prefix)), new BackupScope(config, image)];
  const abandoned = ((await listFolderNames(store, folder)) as readonly TopicId[]).filter((topicId) => {
    const topic = image.topicById(topicId);
    return topic === undefined || !scope.isCopied(topic);
  });
  if (abandoned.length === 0) return;
  let previousMs = -1;
  // Examine the two oldest backups. The oldest is kept for as long as a partition is offline, so examining
  // only that backup would stall the cleanup.
  for (const { prefix, startedMs, isComplete } of image.backups().slice(0, 2)) {
    if (!isComplete) return;
    const manifest = (await readIntactBackup(store, prefix))?.manifest;
    if (manifest === undefined) return;
    const copies = manifest.partitions.filter(({ copy }) => copy !== undefined);
    const used = new Set([...manifest.copiedTopics, ...copies].map(({ topicId }) => topicId));
    for (const topicId of abandoned.filter((each) => !used.has(each)))
      await deleteWrittenBetween(store, `${folder}${topicId}/`, previousMs, startedMs);
    previousMs = startedMs;
  }
}

async function deleteWrittenBetween(
  store: ObjectStore,
  folder: string,
  afterMs: number,
  lastMs: number,
): Promise<void> {
  for (const partition of await listPartitions(store, folder)) {
    const keys = [...(await listSizes(store, `${folder}${partition}/`)).keys()];
    await deleteObjects(
      store,
      keys.filter((key) => afterMs < firstBackupMs(key) && firstBackupMs(key) <= lastMs),
    );
  }
}
