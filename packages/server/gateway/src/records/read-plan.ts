// Validates a ReadRecordsRequest and determines the offset ranges that remain to be read. A reader's resume
// token is the encoded form of these ranges.

import { fieldInRange, invalidTokenError, tokenCodec } from '@tidemark/api';
import { integer, listOf, struct, uuid } from '@tidemark/codec';
import { encodeUtf8, MAX_INT32, TidemarkError, type TopicId } from '@tidemark/core';
import type { ReadRecordsRequestOutput } from '@tidemark/messages';
import { crc32cOfParts } from '@tidemark/record';
import { invalidRequest } from '../invalid-request.ts';
import { parseMaxMessageBytes } from '../max-message-bytes.ts';
import type { LogPosition, ReadingClient } from './reading-client.ts';
import { checkStartPartitions, findStart, parseStart } from './start-position.ts';

export interface RemainingRange extends LogPosition {
  readonly partition: number;
  /**
   * The number of offsets left to read. The value is 0 for a reader with `follow`, which has no fixed end.
   */
  readonly length: number;
}

interface ReadProgress {
  readonly topicId: TopicId;
  /**
   * A checksum of the request fields that must not change when the reader resumes: topic, partitions, limit
   * and follow.
   */
  readonly requestHash: number;
  readonly recordCount: number;
  /** The unread range of each partition. Partitions that were read to their end are left out. */
  readonly ranges: readonly RemainingRange[];
}

export interface ReadPlan extends ReadProgress {
  readonly topic: string;
  readonly follows: boolean;
  readonly readsNewPartitions: boolean;
  readonly maxMessageBytes: number;
  readonly limit: number;
  /** The ranges end at offsets that the leaders have just reported as the ends of their logs. */
  readonly knowsEnds: boolean;
}

const count = integer(Number.MAX_SAFE_INTEGER);
const range = struct<RemainingRange>({
  partition: integer(MAX_INT32),
  offset: count,
  leaderEpoch: integer(MAX_INT32, -1),
  length: count,
});

export const readerToken = tokenCodec(
  'reader',
  struct<ReadProgress>({ topicId: uuid(), requestHash: count, recordCount: count, ranges: listOf(range) }),
);

export const maxTokenBytes = (partitionCount: number): number => 48 + 24 * partitionCount;

export const deletedTopicError = (topic: string): TidemarkError =>
  new TidemarkError(
    'UNKNOWN_TOPIC_ID',
    `topic ${topic} was deleted while it was read; start without resume_token to read a new topic of that name`,
  );

/**
 * Determines what to read, from the resume token or else from the start position. Rejects if the request is
 * invalid, or if the topic is missing or not readable by the caller.
 */
export async function planRead(client: ReadingClient, request: ReadRecordsRequestOutput): Promise<ReadPlan> {
  const { topic, follow: follows, resumeToken } = request;
  const limit = fieldInRange('limit', request.limit, 1, Number.MAX_SAFE_INTEGER) ?? Infinity;
  const start = parseStart(request.start, [topic]);
  if (start.kind === 'latest' && !follows)
    throw invalidRequest('start.latest reads nothing without follow; set follow, or start earlier');
  const wanted = [...new Set(request.partitions)].sort((one, other) => one - other);
  const readsNewPartitions = follows && wanted.length === 0;
  const maxMessageBytes = parseMaxMessageBytes('max_message_bytes', request.maxMessageBytes);
  const plan = { maxMessageBytes, topic, follows, readsNewPartitions, limit };
  const requestHash = crc32cOfParts([encodeUtf8([topic, follows, limit, ...wanted].join())]) >>> 0;

  // The token is decoded only after the wait, so that its ranges take no memory meanwhile.
  const decode = (): ReadProgress =>
    readerToken.decode(client.context.clusterId, 'resume_token', resumeToken);
  await client.requireTopics([topic], () => {
    if (resumeToken.length === 0) return undefined;
    const [known, partitionCount] = [decode(), client.partitionCount(topic)];
    return (
      known.topicId === client.topicId(topic) &&
      known.ranges.every(({ partition }) => partition < partitionCount)
    );
  });
  const all = client.partitions(topic);
  const topicId = client.topicId(topic);
  if (topicId === undefined) throw deletedTopicError(topic);
  const requirePartition = (partition: number) => {
    if (all[partition] !== undefined) return all[partition];
    const text = `topic ${topic} has no partition ${partition}; use 0 to ${all.length - 1}`;
    throw new TidemarkError('UNKNOWN_TOPIC_OR_PARTITION', text);
  };

  if (resumeToken.length > 0) {
    const progress = decode();
    if (progress.requestHash !== requestHash)
      throw invalidRequest(
        'resume_token belongs to another request; repeat its topic, partitions, limit and follow',
      );
    if (progress.topicId !== topicId) throw deletedTopicError(topic);
    const distinct = new Set(progress.ranges.map(({ partition }) => requirePartition(partition)));
    if (distinct.size < progress.ranges.length) throw invalidTokenError('reader', 'resume_token');
    return { ...plan, ...progress, knowsEnds: false };
  }

  const partitions = wanted.length === 0 ? all : wanted.map(requirePartition);
  checkStartPartitions(start, partitions);
  const [starts, ends] = await client.whileStarting(partitions.length, () =>
    Promise.all([
      findStart(client, start, partitions),
      follows ? undefined : client.lookUp(partitions, 'end'),
    ]),
  );
  const ranges = starts.map((first, at) => ({
    partition: first.partition,
    offset: first.offset,
    leaderEpoch: first.leaderEpoch,
    length: Math.max(0, (ends?.[at]?.offset ?? 0) - first.offset),
  }));
  const knowsEnds = !follows || start.kind === 'latest';
  return { ...plan, knowsEnds, topicId, requestHash, recordCount: 0, ranges };
}
