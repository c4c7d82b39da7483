// Decides which objects in the folder of a partition no backup needs any more.
//
// A backup uses only new objects, the chunks in the leader's list, and the objects of the latest complete backup.
// So the backups that use an object are consecutive: from the one in its name, until one finds it unused.

import type { Backup } from '@tidemark/controller';
import { firstBackupMs } from './copy-format.ts';

interface Unused {
  /** The start of a backup. Neither that one nor a later one uses the object. */
  readonly backupMs: number;
  /** Monotonic. */
  readonly sinceMs: number;
}

/** Nothing is stored, so a new leader waits for all backups that exist at its first copy. */
export class UnusedObjects {
  #objects = new Map<string, Unused>();

  /** `keys` are all objects that the backup at `backupMs` cannot use. */
  update(keys: readonly string[], backupMs: number, nowMs: number): void {
    // A later leader may have written the other objects.
    const earlier = keys.filter((key) => firstBackupMs(key) < backupMs);
    this.#objects = new Map(
      earlier.map((key) => [key, this.#objects.get(key) ?? { backupMs, sinceMs: nowMs }]),
    );
  }

  /** The objects that none of `backups` can use, and that were already unused at `beforeMs`. */
  deletable(backups: readonly Backup[], beforeMs: number): readonly string[] {
    const lastMs = backups.at(-1)?.startedMs ?? -1;
    return [...this.#objects].flatMap(([key, { backupMs, sinceMs }]) => {
      // Metadata that lacks the backup at `backupMs` can also lack earlier ones.
      if (sinceMs > beforeMs || lastMs < backupMs) return [];
      const firstMs = firstBackupMs(key);
      return backups.some(({ startedMs }) => firstMs <= startedMs && startedMs < backupMs) ? [] : key;
    });
  }
}
