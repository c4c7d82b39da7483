// A queue whose jobs are tiered also has its dead letters and its event log in the object store. A restore
// would otherwise bring back unfinished jobs, but lose the dead ones, all results and the parents of flows.

import { BACKUP_CONFIG, REMOTE_STORAGE_CONFIG } from '@tidemark/config';
import { deadLetterTopicName, failure, jobEventsTopicName, type Failure } from '@tidemark/core';
import type { CommandContext } from '../commands/command.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { newRemoteTopicRecord } from '../tiering/tiering-rules.ts';

export const hasTieredJobs = (image: MetadataImage, queue: string): boolean => {
  const jobs = image.topicByName(queue);
  return jobs !== undefined && image.remoteTopic(jobs.id) !== undefined;
};

/**
 * Returns the records that switch tiered storage on for the queue's dead-letter topic and event log, if these
 * exist.
 */
export function queueTieringRecords(context: CommandContext, queue: string): readonly MetadataRecord[] {
  const { image } = context;
  return [deadLetterTopicName(queue), jobEventsTopicName(queue)].flatMap((name): MetadataRecord[] => {
    const topicId = image.topicByName(name)?.id;
    if (topicId === undefined || image.remoteTopic(topicId) !== undefined) return [];
    return [
      { type: 'topicConfig', topicId, name: REMOTE_STORAGE_CONFIG, value: 'true' },
      newRemoteTopicRecord(context, topicId, name),
    ];
  });
}

/**
 * Applies the tiering rules of queues to `records`, which switch tiered storage on or off for `topic`, or are
 * empty. Switching it on for a queue's jobs also switches it on for the queue's other topics. Switching it
 * off for one of the other topics fails with INVALID_CONFIG while the jobs are tiered.
 */
export function withQueueTiering(
  context: CommandContext,
  topic: string,
  records: readonly MetadataRecord[],
): readonly MetadataRecord[] | Failure {
  const owner = context.image.queueOwning(topic);
  if (owner === undefined || records.length === 0) return records;
  const { name } = owner.queue;
  const isSwitchedOn = records.some(({ type }) => type === 'remoteTopic');
  if (owner.role === 'jobs')
    return isSwitchedOn ? [...records, ...queueTieringRecords(context, name)] : records;
  if (isSwitchedOn || !hasTieredJobs(context.image, name)) return records;
  return failure(
    'INVALID_CONFIG',
    `${topic} stays tiered as long as the jobs of the queue ${name} are. Switch off ${REMOTE_STORAGE_CONFIG} for ${name} first.`,
  );
}

/**
 * Returns INVALID_CONFIG for a new value of `backup.enable` on a queue's dead-letter topic or event log. The
 * value would be ignored, because these topics follow the setting of the topic with the jobs.
 */
export function checkQueueBackup(
  image: MetadataImage,
  topic: string,
  value: string | undefined,
): Failure | undefined {
  const owner = image.queueOwning(topic);
  if (owner === undefined || owner.role === 'jobs') return undefined;
  if (value === undefined || value === image.topicConfigs(topic).get(BACKUP_CONFIG)) return undefined;
  const { name } = owner.queue;
  return failure(
    'INVALID_CONFIG',
    `${topic} is backed up together with the jobs of its queue. Set ${BACKUP_CONFIG} for ${name} instead.`,
  );
}
