// Enforces `access.mode`. It applies to the records of users, not to replication, markers, or what a broker
// reads for itself.

import { ACCESS_MODE_CONFIG, type AccessMode } from '@tidemark/config';
import type { TopicImage } from '@tidemark/controller';
import { failure, type Failure } from '@tidemark/core';
import type { ValidatedBatch } from '@tidemark/record';
import type { Partition } from './partition.ts';

type Operation = 'read' | 'write';

/**
 * Returns the error for a request that the access mode forbids. Neither error is retriable, so applications
 * learn of it at once. Fetches get TOPIC_AUTHORIZATION_FAILED, after which Kafka's consumer keeps its
 * position. It would treat POLICY_VIOLATION as a bug of the broker.
 */
function rejection(topic: string, mode: AccessMode): Failure {
  const message = `topic ${topic} has ${ACCESS_MODE_CONFIG}=${mode}. To end that, run: tidemark topic alter ${topic} --unset ${ACCESS_MODE_CONFIG}`;
  return failure(mode === 'read-only' ? 'POLICY_VIOLATION' : 'TOPIC_AUTHORIZATION_FAILED', message);
}

/**
 * Returns an error if the topic's access mode forbids the operation. The topic needs no replica on this
 * broker.
 */
export function checkAccessMode(topic: TopicImage | undefined, operation: Operation): Failure | undefined {
  const forbidding = operation === 'read' ? 'write-only' : 'read-only';
  return topic?.configs.get(ACCESS_MODE_CONFIG)?.toLowerCase() === forbidding
    ? rejection(topic.name, forbidding)
    : undefined;
}

export function checkReadable({ topic, settings }: Partition): Failure | undefined {
  return settings.accessMode === 'write-only' ? rejection(topic, 'write-only') : undefined;
}

/**
 * Returns an error if the topic is read-only. A retry of batches that are already stored passes, because an
 * error would wrongly tell the producer that they are not stored.
 */
export function checkWritable(
  { topic, settings, log }: Partition,
  batches: readonly ValidatedBatch[],
): Failure | undefined {
  if (settings.accessMode !== 'read-only') return undefined;
  return batches.every((batch) => log.producers.isDuplicate(batch))
    ? undefined
    : rejection(topic, 'read-only');
}
