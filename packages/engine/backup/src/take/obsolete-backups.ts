// Deletes backups that later backups have superseded. Only backups in this cluster's metadata are deleted,
// and complete backups only while the latest backup still exists in the bucket.
//
// A superseded backup stays for `remote.log.cleanup.delay.ms`, so that a trial restore that reads it can
// finish, and delayed writes arrive before the deletion.

import { historyOf, type Backup } from '@tidemark/controller';
import { invariant, TidemarkError } from '@tidemark/core';
import { CONTROLLER_TIMEOUT_MS, deleteObjects, listSizes, orThrow } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { MANIFEST_NAME } from '../backup-format.ts';
import { deleteAbandonedCopies } from '../copy/abandoned-copies.ts';
import { firstBackupMs } from '../copy/copy-format.ts';
import { pendingDownloads } from '../restore/pending-downloads.ts';

/**
 * The number of complete backups that are always kept. The second newest is the fallback if the newest is
 * damaged.
 */
const KEPT_BACKUPS = 2;

export class ObsoleteBackups {
  readonly #context: BackupContext;
  /**
   * Map from backup prefix to the monotonic time at which this broker first saw the backup. Ages are measured
   * from this time, because a recorded start time can lie in the future if a wall clock was wrong.
   */
  #seenMs = new Map<string, number>();

  constructor(context: BackupContext) {
    this.#context = context;
  }

  list(): readonly Backup[] {
    const { clock, metadata, settings } = this.#context;
    const [all, nowMs] = [metadata.image.backups(), clock.monotonicMs()];
    this.#seenMs = new Map(all.map(({ prefix }) => [prefix, this.#seenMs.get(prefix) ?? nowMs]));
    const complete = all.filter(({ isComplete }) => isComplete);
    // Always keep the latest backup that was taken with no partition offline. An operator may prefer this
    // snapshot of a single moment to newer backups that mix in older data.
    const whole = metadata.image.latestWholeBackup;
    const isOld = (backup: Backup | undefined): boolean =>
      backup !== undefined && nowMs - this.#seenMs.get(backup.prefix)! >= settings.cleanupDelayMs;
    const replaced = [
      ...complete
        .slice(0, -KEPT_BACKUPS)
        .filter((each, at) => each.prefix !== whole?.prefix && isOld(complete[at + 1])),
      ...all.filter(({ isComplete }, at) => !isComplete && isOld(all[at + 1])),
    ];
    if (replaced.length === 0) return replaced;
    // A deleted topic may currently be being restored from one of these backups. For each running download,
    // keep the oldest backup that can refer to its copy, which protects the copy's objects from deletion.
    const restoring = [...pendingDownloads(metadata.image)].map((key) =>
      complete.find(
        ({ prefix, startedMs }) => key.startsWith(historyOf(prefix)) && startedMs >= firstBackupMs(key),
      ),
    );
    return replaced.filter((each) => !restoring.includes(each));
  }

  /**
   * Deletes the obsolete backups from the bucket and from the metadata. Rejects with ObjectStoreError or
   * TidemarkError.
   */
  async delete(): Promise<void> {
    const {
      metadata,
      scanner: { store },
    } = this.#context;
    const obsolete = this.list();
    const { latestBackup: latest, latestWholeBackup: whole } = metadata.image;
    const hasManifest = async (prefix: string): Promise<boolean> =>
      (await listSizes(store, prefix)).has(prefix + MANIFEST_NAME);
    const isLatestLost = latest !== undefined && !(await hasManifest(latest.prefix));
    for (const { prefix, isComplete } of obsolete) {
      invariant(prefix !== latest?.prefix, 'the latest backup is kept', { prefix });
      invariant(prefix !== whole?.prefix, 'the latest whole backup is kept', { prefix });
      // If the latest backup has vanished, keep every older backup that may be usable. Failed attempts are
      // still deleted, because too many of them prevent the next backup.
      if (isLatestLost && (isComplete || (await hasManifest(prefix)))) continue;
      // Delete the manifest first, so that a restore never finds a manifest whose state objects are gone.
      await store.delete(prefix + MANIFEST_NAME);
      await deleteObjects(store, [...(await listSizes(store, prefix)).keys()]);
      orThrow(await metadata.submit({ type: 'forgetBackup', prefix }, CONTROLLER_TIMEOUT_MS));
    }
    if (isLatestLost) {
      const message = `The latest backup, ${latest.prefix}, has disappeared from the bucket, so older ones are kept. Find out what deletes objects.`;
      throw new TidemarkError('KAFKA_STORAGE_ERROR', message);
    }
    await metadata.readBarrier(CONTROLLER_TIMEOUT_MS);
    await deleteAbandonedCopies(this.#context);
  }
}
