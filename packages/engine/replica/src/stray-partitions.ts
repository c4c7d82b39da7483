// Removes the directories of partitions that were deleted while this broker was down, and retires the logs
// of replicas that were moved away. Other directories are reported and kept.

import { TidemarkError } from '@tidemark/core';
import { isCausedByFullDisk } from '@tidemark/log';
import { METADATA_TOPIC } from '@tidemark/quorum';
import type { HostedPartitions } from './hosted-partitions.ts';
import type { ReplicaManagerOptions } from './replica-manager-options.ts';

export async function removeStrayPartitions(
  { logManager, onError }: Pick<ReplicaManagerOptions, 'logManager' | 'onError'>,
  hosted: HostedPartitions,
  isClosed: () => boolean,
): Promise<void> {
  // The metadata log is in the same folder but belongs to the controller.
  const partitions = [...logManager.listPartitions(), ...logManager.listMissingPartitions()].filter(
    ({ topic }) => topic !== METADATA_TOPIC,
  );
  for (const { name: stray, topic, partition } of hosted.strays(partitions)) {
    if (isClosed()) return;
    const topicId = hosted.image.topicByName(topic)?.id;
    const hasMoved = topicId !== undefined && topicId === logManager.topicIdOf(stray);
    if (hasMoved) {
      hosted.retired.add({ topic, topicId, partition });
      continue;
    }
    try {
      if (await logManager.deletePartition(stray)) continue;
      const message = `the directory ${stray} is not a partition of this broker and is left alone`;
      onError(new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION', message), 'checking the log directory');
    } catch (cause) {
      // A remaining directory is harmless and the next start retries. A broker with a full disk must still
      // serve reads.
      if (!isCausedByFullDisk(cause)) throw cause;
      onError(cause, `removing the stray partition ${stray}`);
    }
  }
}
