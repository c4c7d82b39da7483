// Deletes the backups that later ones have replaced. Contract: only prefixes in the metadata of this cluster are deleted, and only while the bucket has
// its latest backup. A backup stays for `remote.log.cleanup.delay.ms` after it was replaced, so that a drill can finish and late writes arrive.

import type { Backup } from '@tidemark/controller';
import { TidemarkError } from '@tidemark/core';
import { CONTROLLER_TIMEOUT_MS, deleteObjects, listSizes, orThrow } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { MANIFEST_NAME } from '../backup-format.ts';

/** The one before the latest helps if that is damaged. */
const KEPT_BACKUPS = 2;

export function obsoleteBackups({ clock, metadata, settings }: BackupContext): readonly Backup[] {
  const all = metadata.image.backups();
  const complete = all.filter(({ isComplete }) => isComplete);
  const isOld = (backup: Backup | undefined): boolean =>
    backup !== undefined && clock.wallMs() - backup.startedMs >= settings.cleanupDelayMs;
  return [
    ...complete.slice(0, -KEPT_BACKUPS).filter((_, at) => isOld(complete[at + 1])),
    ...all.filter(({ isComplete }, at) => !isComplete && isOld(all[at + 1])),
  ];
}

/** Rejects with ObjectStoreError or TidemarkError. */
export async function deleteObsoleteBackups(context: BackupContext): Promise<void> {
  const {
    metadata,
    scanner: { store },
  } = context;
  const [obsolete, latest] = [obsoleteBackups(context), metadata.image.latestBackup];
  if (latest !== undefined && !(await listSizes(store, latest.prefix)).has(latest.prefix + MANIFEST_NAME)) {
    const message = `The latest backup, ${latest.prefix}, has disappeared from the bucket, so older ones are kept. Find out what deletes objects.`;
    throw new TidemarkError('KAFKA_STORAGE_ERROR', message);
  }
  for (const { prefix } of obsolete) {
    // The manifest goes first, so that a restore does not find one without its states.
    await store.delete(prefix + MANIFEST_NAME);
    await deleteObjects(store, [...(await listSizes(store, prefix)).keys()]);
    orThrow(await metadata.submit({ type: 'forgetBackup', prefix }, CONTROLLER_TIMEOUT_MS));
  }
  await metadata.readBarrier(CONTROLLER_TIMEOUT_MS);
}
