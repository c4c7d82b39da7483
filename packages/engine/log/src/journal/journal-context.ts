// What the journal needs from its log folder, and its limits.

import type { Clock, Disk, Failure, Prng } from '@tidemark/core';
import type { DiskSpace } from '../disk/disk-space.ts';

export interface JournalLimits {
  /** The size of the ring in bytes, a multiple of 16 KiB. A larger one needs fewer syncs of segments. */
  readonly capacityBytes: number;
  /** A larger write to a segment is synced there, so that bulk data is written only once. */
  readonly maxEntryBytes: number;
  /**
   * While at most this many logs are active, each syncs its own segment. A disk does that many syncs in
   * parallel, so a shared one would only add a copy and a wait.
   */
  readonly fewLogs: number;
  /** The file is created after this many writes could have used it, so that a short burst costs nothing. */
  readonly writesBeforeCreation: number;
}

export const defaultJournalLimits: JournalLimits = {
  capacityBytes: 64 * 1024 * 1024,
  maxEntryBytes: 256 * 1024,
  fewLogs: 8,
  writesBeforeCreation: 500,
};

/** `LogContext` and `LogDirContext` document the members. */
export interface JournalContext {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly space: DiskSpace;
  readonly offline: Failure | undefined;
  readonly isStopping: boolean;
  goOffline(cause: unknown): void;
  attempt(what: string, work: () => Promise<void>): Promise<boolean>;
  warn(message: string, cause?: unknown): void;
  handleDiskError(error: unknown): 'full' | 'offline';
}
