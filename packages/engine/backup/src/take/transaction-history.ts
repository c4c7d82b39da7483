// Keeps compaction from the records that were written to `__transaction_state` since the latest backup. If a
// partition goes offline, they tell the next backup which producers depend on it (`producer-links.ts`).
//
// Contract: every replica keeps them, because the leader may go offline, too. No backup is wrong without
// them. It only holds back more partitions.

import { TRANSACTIONS_TOPIC, type Offset } from '@tidemark/core';
import type { Partition, RecordRemovalKind, RetentionHolder } from '@tidemark/replica';
import type { BackupContext } from '../backup-context.ts';

/** Covers differences between the brokers' clocks, and records that were not committed at the cut, in ms. */
const MARGIN_MS = 10_000;
/** A longer history is given up, because a new coordinator has to replay it. */
const MAX_HISTORY_BYTES = 100 * 1024 * 1024;

export function transactionHistory({ metadata }: Pick<BackupContext, 'metadata'>): RetentionHolder {
  return {
    name: 'the next backup of the cluster',
    neededFrom({ topic, localLog }: Partition, _from: Offset, removal: RecordRemovalKind): number {
      if (removal !== 'compaction' || topic !== TRANSACTIONS_TOPIC) return Infinity;
      const backup = metadata.image.latestBackup ?? metadata.image.backups()[0];
      if (backup === undefined) return Infinity;
      const dirtyBytes = localLog.sizeFrom(localLog.firstDirtyOffset).estimatedBytes;
      if (dirtyBytes > MAX_HISTORY_BYTES) return Infinity;
      return localLog.firstOffsetWrittenSince(backup.startedMs - MARGIN_MS);
    },
  };
}
