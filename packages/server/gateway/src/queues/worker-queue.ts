// Looks up a worker's queue in this broker's metadata, and checks that the queue still exists and that the
// worker may read it.

import { requirePermission, syncMetadata, topicPermission, type Caller } from '@tidemark/api';
import type { Queue } from '@tidemark/client';
import { declareQueue, type ResumableJob } from '@tidemark/client/internal';
import { TidemarkError, type TopicId } from '@tidemark/core';
import type { JobData } from './queue-client.ts';
import type { QueueServiceContext } from './queue-gateway.ts';
import type { ResumedDelivery, Resumption } from './worker-identity.ts';

/**
 * Returns the ID of the worker's queue. For a new worker, this function creates the queue if it is missing.
 *
 * For a resuming worker, the function syncs with the controller only if the local metadata does not match the
 * worker's queue or jobs. The broker whose failure caused the resume may also have been the controller, so a
 * sync could have to wait for an election.
 */
export async function findQueueId(
  context: QueueServiceContext,
  caller: Caller,
  queue: Queue<JobData>,
  resumption: Resumption | undefined,
): Promise<string | undefined> {
  const currentId = (): string | undefined => context.metadata.image.queue(queue.name)?.id;
  if (resumption !== undefined) {
    const isKnown = resumption.deliveries.every(
      ({ job }) => job === undefined || resolveJob(context, caller, job) !== undefined,
    );
    if (!isKnown || currentId() !== resumption.queueId) await syncMetadata(context);
    return resumption.queueId;
  }
  await syncMetadata(context);
  if (currentId() !== undefined) return currentId();
  requireRead(context, caller, queue.name);
  await declareQueue(queue);
  await syncMetadata(context);
  return currentId();
}

/**
 * Throws if the caller may not read the queue, or if the queue with `queueId` was deleted. The error ends the
 * worker's stream.
 */
export function requireQueue(
  context: QueueServiceContext,
  caller: Caller,
  queue: string,
  queueId: string | undefined,
): void {
  requireRead(context, caller, queue);
  if (queueId !== undefined && context.metadata.image.queue(queue)?.id === queueId) return;
  const text = `the queue ${queue} was deleted; stop its jobs, and start without \`resume\` to work on a new queue with this name`;
  throw new TidemarkError('RESOURCE_NOT_FOUND', text);
}

/**
 * Returns the job together with the name of its topic, or undefined if the job's partition does not exist or
 * the caller may not read the topic.
 */
export function resolveJob(
  { authorizer, metadata }: QueueServiceContext,
  caller: Caller,
  job: NonNullable<ResumedDelivery['job']>,
): ResumableJob | undefined {
  const topic = metadata.image.topicById(job.topicId as TopicId);
  if (topic?.partitions[job.partition] === undefined) return undefined;
  return authorizer.allows(caller, 'read', 'topic', topic.name) ? { ...job, topic: topic.name } : undefined;
}

function requireRead(context: QueueServiceContext, caller: Caller, queue: string): void {
  requirePermission(context, caller, 'read', 'group', queue);
  const denied = topicPermission(context, caller, 'read')({ topic: queue, topicId: '' });
  if (denied !== undefined) throw new TidemarkError(denied.error, denied.message);
}
