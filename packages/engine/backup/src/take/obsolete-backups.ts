// Deletes the backups that later ones have replaced. Contract: only prefixes in the metadata of this cluster are deleted, and only while the bucket has
// its latest backup. A backup stays for `remote.log.cleanup.delay.ms` after it was replaced, so that a drill can finish and late writes arrive.

import { historyOf, type Backup } from '@tidemark/controller';
import { TidemarkError } from '@tidemark/core';
import { CONTROLLER_TIMEOUT_MS, deleteObjects, listSizes, orThrow } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { MANIFEST_NAME } from '../backup-format.ts';
import { deleteAbandonedCopies } from '../copy/abandoned-copies.ts';
import { firstBackupMs } from '../copy/copy-format.ts';
import { pendingDownloads } from '../restore/pending-downloads.ts';

/** The one before the latest helps if that is damaged. */
const KEPT_BACKUPS = 2;

export class ObsoleteBackups {
  readonly #context: BackupContext;
  /** When this broker first saw each prefix, by the monotonic clock. A wall clock that was once wrong leaves starts in the future. */
  #seenMs = new Map<string, number>();

  constructor(context: BackupContext) {
    this.#context = context;
  }

  list(): readonly Backup[] {
    const { clock, metadata, settings } = this.#context;
    const [all, nowMs] = [metadata.image.backups(), clock.monotonicMs()];
    this.#seenMs = new Map(all.map(({ prefix }) => [prefix, this.#seenMs.get(prefix) ?? nowMs]));
    const complete = all.filter(({ isComplete }) => isComplete);
    // An operator can prefer one moment of the whole cluster to later backups with parts that are held back.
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
    // A deleted topic can be restored from these backups. The oldest one that can use its copy keeps the objects.
    const restoring = [...pendingDownloads(metadata.image)].map((key) =>
      complete.find(
        ({ prefix, startedMs }) => key.startsWith(historyOf(prefix)) && startedMs >= firstBackupMs(key),
      ),
    );
    return replaced.filter((each) => !restoring.includes(each));
  }

  /** Rejects with ObjectStoreError or TidemarkError. */
  async delete(): Promise<void> {
    const {
      metadata,
      scanner: { store },
    } = this.#context;
    const [obsolete, latest] = [this.list(), metadata.image.latestBackup];
    const hasManifest = async (prefix: string): Promise<boolean> =>
      (await listSizes(store, prefix)).has(prefix + MANIFEST_NAME);
    const isLatestLost = latest !== undefined && !(await hasManifest(latest.prefix));
    for (const { prefix, isComplete } of obsolete) {
      // Failed attempts are deleted in any case, because too many of them prevent the next backup.
      if (isLatestLost && (isComplete || (await hasManifest(prefix)))) continue;
      // The manifest goes first, so that a restore does not find one without its states.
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
