// Reads the dead letters of a share group from its dead-letter topic. Other groups can use the same topic.
import { Consumer, readDeadLetterHeaders, type ConsumerRecord } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { isTopicName, localName } from '@tidemark/core';
import type { OperationContext } from '../operation-context.ts';
import { OperationError } from '../operation-error.ts';
import { resolveReadRanges } from '../records/record-range.ts';

export interface DeadLetter {
  /** `TOPIC:PARTITION:OFFSET` of the original record. */
  readonly origin: string;
  /** The ID of the original record's topic. Empty in dead letters that Kafka has written. */
  readonly topicId: string;
  readonly deliveryCount: number;
  readonly reason: string;
  /** When the group archived the record, in ms since the Unix epoch. */
  readonly timestampMs: number;
  /** The copy in the dead-letter topic. */
  readonly copy: ConsumerRecord<Uint8Array, Uint8Array>;
}

/** Whether the topic of a dead letter's record was deleted. Its `origin` can then name another record. */
export type IsTopicDeleted = (letter: Pick<DeadLetter, 'origin' | 'topicId'>) => boolean;

/**
 * Looks up the topics named in `origins`, and returns a function that tells whether the topic of a dead
 * letter's original record was deleted.
 */
export async function deletedTopicCheck(admin: Admin, origins: readonly string[]): Promise<IsTopicDeleted> {
  const topicOf = (origin: string): string => origin.split(':')[0]!;
  const names = [...new Set(origins.map(topicOf))].filter(isTopicName);
  const topics = new Map(
    (names.length === 0 ? [] : await admin.topics.describeMany(names)).map((each) => [each.name, each]),
  );
  return ({ origin, topicId }) => {
    const topic = topics.get(topicOf(origin));
    if (topic === undefined) return false;
    if (topic.error !== undefined) return topic.error.error === 'UNKNOWN_TOPIC_OR_PARTITION';
    return topicId !== '' && topicId !== topic.topicId;
  };
}

/** Calls `visit` with each dead letter that the group has at the moment, in the order of each partition. */
export async function readDeadLetters(
  context: OperationContext,
  groupId: string,
  visit: (letter: DeadLetter) => void,
): Promise<void> {
  const { admin } = context;
  const topic = await requireDeadLetterTopic(admin, groupId);
  const { partitions: all } = await admin.topics.describe(topic);
  const partitions = all.map(({ partition }) => ({ topic, partition }));
  const consumer = new Consumer(context.clientOptions({ 'auto.offset.reset': 'earliest' }));
  const { signal } = context;
  try {
    const range = { from: { kind: 'start' }, stopsAtEnd: true } as const;
    const spans = (await resolveReadRanges(consumer, partitions, range)).filter(
      ({ fromOffset, endOffset }) => fromOffset < endOffset,
    );
    const open = new Map(spans.map(({ partition, endOffset }) => [partition, endOffset]));
    consumer.assign(spans.map((span) => ({ ...span, position: span.fromOffset })));
    if (open.size === 0) return;
    for await (const batch of consumer.batches({ signal, withEmpty: true })) {
      for (const record of batch) {
        const letter =
          record.offset < (open.get(batch.partition) ?? 0)
            ? letterOf(record, groupId, admin.namespaces.current)
            : undefined;
        if (letter !== undefined) visit(letter);
      }
      if (batch.lastOffset + 1 >= (open.get(batch.partition) ?? 0)) open.delete(batch.partition);
      if (open.size === 0) return;
    }
  } finally {
    await consumer.close();
  }
}

function letterOf(
  copy: ConsumerRecord<Uint8Array, Uint8Array>,
  groupId: string,
  namespace: string | undefined,
): DeadLetter | undefined {
  const { topic, partition, offset, topicId, deliveryCount, message, ...headers } = readDeadLetterHeaders(
    copy.headers,
  );
  if (localName(namespace, headers.groupId) !== groupId) return undefined;
  return {
    origin: `${localName(namespace, topic) ?? topic}:${partition}:${offset}`,
    topicId,
    deliveryCount: deliveryCount || 0,
    reason: message,
    timestampMs: copy.timestampMs,
    copy,
  };
}

export async function requireDeadLetterTopic(admin: Admin, groupId: string): Promise<string> {
  const [topic] = await admin.groups.deadLetterTopics([groupId]);
  if (topic !== undefined) return topic;
  throw new OperationError(
    { type: 'no-dead-letter-topic', groupId },
    `group ${groupId} has no dead-letter topic`,
  );
}
