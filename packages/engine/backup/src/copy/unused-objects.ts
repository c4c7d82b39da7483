// Decides which objects in a partition's backup folder can be deleted.
//
// A backup uses only objects that it writes, chunks in the leader's current list, and objects of the latest
// complete backup. So an unused object is never used again, and its users form a consecutive run: from the
// backup whose start time is in the object's name, up to the first backup that finds the object unused.

import type { Backup } from '@tidemark/controller';
import { firstBackupMs } from './copy-format.ts';

interface Unused {
  /**
   * The start time of the first backup that found the object unused. Neither that backup nor any later backup
   * uses the object.
   */
  readonly backupMs: number;
  /** The time, on the monotonic clock, at which the object was first found unused. */
  readonly sinceMs: number;
}

/**
 * Tracks unused objects in memory only. A new leader does not know since when an object has been unused, so
 * it keeps the object until all earlier backups that could use it are deleted.
 */
export class UnusedObjects {
  #objects = new Map<string, Unused>();

  /**
   * Replaces the set of unused objects. `keys` must list all objects in the folder that the backup started at
   * `backupMs` cannot use.
   */
  update(keys: readonly string[], backupMs: number, nowMs: number): void {
    // Ignore objects that were written for this backup or a later one, because a newer leader may have
    // written them and be using them.
    const earlier = keys.filter((key) => firstBackupMs(key) < backupMs);
    this.#objects = new Map(
      earlier.map((key) => [key, this.#objects.get(key) ?? { backupMs, sinceMs: nowMs }]),
    );
  }

  /**
   * Returns the keys of the objects that none of `backups` can use, and that were already unused at the
   * monotonic time `beforeMs`.
   */
  deletable(backups: readonly Backup[], beforeMs: number): readonly string[] {
    const lastMs = backups.at(-1)?.startedMs ?? -1;
    return [...this.#objects].flatMap(([key, { backupMs, sinceMs }]) => {
      // Keep the object if the local metadata does not list the backup at `backupMs` yet. Metadata that lags
      // behind may also be missing earlier backups that use the object.
      if (sinceMs > beforeMs || lastMs < backupMs) return [];
      const firstMs = firstBackupMs(key);
      return backups.some(({ startedMs }) => firstMs <= startedMs && startedMs < backupMs) ? [] : key;
    });
  }
}
