// Finds the queue of a worker in this broker's metadata, and checks that the worker can go on.

import { requirePermission, syncMetadata, topicPermission, type Caller } from '@tidemark/api';
import type { Queue } from '@tidemark/client';
import { declareQueue, type ResumableJob } from '@tidemark/client/internal';
import { TidemarkError, type TopicId } from '@tidemark/core';
import type { JobData } from './queue-client.ts';
import type { QueueServiceContext } from './queue-gateway.ts';
import type { ResumedDelivery, Resumption } from './worker-identity.ts';

/**
 * Returns the ID of the queue, which a new worker creates if necessary. A worker that resumes needs the controller
 * only if this broker lacks something that it names, because the broker that has failed may have been the controller.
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

/** Throws the error with which the stream of the worker has to end, if any. */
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

/** Adds the name of the job's topic. Returns undefined unless its partition exists and the caller may read it. */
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
