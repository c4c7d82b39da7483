// An in-memory summary of the latest backup, from which health checks and metrics are answered without
// waiting for the object store.

import type { MetadataImage } from '@tidemark/controller';
import { isInternalTopic, type TopicId } from '@tidemark/core';
import type { StoredPartition } from '../backup-format.ts';
import type { StoredBackup } from '../restore/stored-backups.ts';

interface TopicSummary {
  readonly hasRecords: boolean;
  /**
   * Set if partitions of the topic were carried over from an earlier backup. For the oldest of them, the
   * value gives the offline partition that caused this and the time of the data.
   */
  readonly held: StoredPartition['held'];
}

export interface BackupSummary {
  readonly prefix: string;
  readonly takenMs: number;
  readonly hasPasswords: boolean;
  readonly topics: ReadonlyMap<TopicId, TopicSummary>;
}

export function summarizeBackup({ prefix, manifest }: StoredBackup, image: MetadataImage): BackupSummary {
  const topics = new Map<TopicId, TopicSummary>();
  for (const partition of manifest.partitions) {
    const { topicId, held } = partition;
    const known = topics.get(topicId);
    const isStored =
      partition.isUploaded ||
      partition.copy !== undefined ||
      isInternalTopic(image.topicById(topicId)?.name ?? '');
    topics.set(topicId, {
      hasRecords: isStored && known?.hasRecords !== false,
      held: (held?.takenMs ?? Infinity) < (known?.held?.takenMs ?? Infinity) ? held : known?.held,
    });
  }
  return { prefix, takenMs: manifest.takenMs, hasPasswords: manifest.credentials !== undefined, topics };
}
