// Checks the fields of a write, and finds the topic to which it goes.

import type { TopicImage } from '@tidemark/controller';
import { isFailure, TidemarkError } from '@tidemark/core';
import type { AcksOutput, TopicRecordsOutput } from '@tidemark/messages';
import type { Caller } from '../../access/caller.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import type { BrokerContext } from '../../node-context.ts';
import type { ApiCall } from '../../request.ts';
import { autoCreateTopics } from '../cluster/get-metadata.ts';
import { syncMetadata } from '../linearizable-reads.ts';
import { acksLevel } from '../log/produce-partitions.ts';
import { checkTopicName } from '../partition-validation.ts';

type Target = Pick<TopicRecordsOutput, 'partition' | 'topic'>;

/**
 * Returns the request's `acks`, with ACKS_ALL as the default. Throws INVALID_REQUIRED_ACKS for an unknown
 * value.
 */
export function requestedAcks(acks: AcksOutput): AcksOutput {
  const level = acksLevel(acks);
  if (isFailure(level)) throw TidemarkError.from(level);
  return level === 'all' ? 'ACKS_ALL' : acks;
}

/** Throws INVALID_REQUEST if the write has no records or a negative partition. */
export function checkWrite({ partition = 0, records }: TopicRecordsOutput): void {
  if (records.length === 0) throw new TidemarkError('INVALID_REQUEST', 'records is empty; send at least one');
  if (partition >= 0) return;
  throw new TidemarkError('INVALID_REQUEST', `partition is ${partition}; use 0 or more, or leave it out`);
}

/**
 * Returns undefined if this broker does not know the topic or the partition. Throws if the caller may not
 * write.
 */
export function findWritableTopic(
  context: BrokerContext,
  caller: Caller,
  target: Target,
): TopicImage | undefined {
  const name = checkTopicName(target.topic);
  if (isFailure(name)) throw TidemarkError.from(name);
  const denied = topicPermission(context, caller, 'write')({ topic: name, topicId: '' });
  if (denied !== undefined) throw TidemarkError.from(denied);
  const topic = context.metadata.image.topicByName(name);
  return topic !== undefined && (target.partition ?? 0) < topic.partitions.length ? topic : undefined;
}

/**
 * Like `findWritableTopic`, but creates the topic if the settings allow that. Throws
 * UNKNOWN_TOPIC_OR_PARTITION.
 */
export async function resolveWritableTopic(
  context: BrokerContext,
  call: ApiCall,
  target: Target,
): Promise<TopicImage> {
  let topic = findWritableTopic(context, call.caller, target);
  if (topic !== undefined) return topic;
  await autoCreateTopics(context, [{ name: target.topic, topicId: '' }], call);
  // The client may have created the topic through another broker a moment ago.
  await syncMetadata(context);
  topic = findWritableTopic(context, call.caller, target);
  if (topic !== undefined) return topic;
  const count = findWritableTopic(context, call.caller, { topic: target.topic })?.partitions.length;
  throw new TidemarkError(
    'UNKNOWN_TOPIC_OR_PARTITION',
    count === undefined
      ? `topic ${target.topic} does not exist; create it first`
      : `topic ${target.topic} has partitions 0 to ${count - 1}, but no partition ${target.partition}`,
  );
}
