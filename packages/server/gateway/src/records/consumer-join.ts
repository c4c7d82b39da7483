// Validates the `join` request of a ConsumeRecords stream, and applies its defaults.

import {
  consumerToken,
  decodeDelivery,
  fieldInRange,
  invalidTokenError,
  MAX_DELIVERED_RECORDS,
  recordCountOf,
  type Delivery,
  type KnownTopic,
} from '@tidemark/api';
import { MAX_INT32, parseStreamMember, TidemarkError } from '@tidemark/core';
import type { ConsumeJoinOutput, ConsumerPartitionOutput } from '@tidemark/messages';
import { invalidRequest } from '../invalid-request.ts';
import { parseMaxMessageBytes } from '../max-message-bytes.ts';
import type { WindowLimits } from './delivery-window.ts';
import { parseStart, type Start } from './start-position.ts';

interface ConsumerIdentity {
  /**
   * The static member's instance ID, from `join.member` or the resume token. It is undefined for a new
   * consumer without a name.
   */
  readonly instanceId: string | undefined;
  /**
   * The ID that all streams of this consumer share, or undefined for a new consumer. The member ID is built
   * from this ID and `streamNumber`.
   */
  readonly ownerId: string | undefined;
  readonly streamNumber: number;
  readonly knownTopics: readonly KnownTopic[];
}

export interface ConsumerJoin extends Omit<ConsumerIdentity, 'knownTopics'>, WindowLimits {
  readonly groupId: string;
  readonly topics: readonly string[];
  readonly start: Start;
  readonly maxMessageBytes: number;
  readonly resumes: boolean;
  readonly resumeTimeoutMs: number;
  readonly countsAttempts: boolean;
  readonly partitionTimeoutMs: number | undefined;
}

/** A consumer can hold this many unacknowledged records, plus as many that are not committed yet. */
const MAX_RECORDS = MAX_DELIVERED_RECORDS / 2;
const MAX_TOPICS = 1_000;
const MAX_PAUSED_PARTITIONS = 10_000;
const MAX_MEMBER_LENGTH = 249;
const MIB = 1024 * 1024;

/**
 * Decodes the delivery IDs in the request field `field`. Throws INVALID_REQUEST if an ID is malformed or
 * they name too many records.
 */
export function parseDeliveryIds(field: string, ids: readonly Uint8Array[]): Delivery[] {
  let count = 0;
  return ids.map((id) => {
    const delivery = decodeDelivery(field, id);
    count += recordCountOf(delivery);
    if (count <= MAX_DELIVERED_RECORDS) return delivery;
    throw invalidRequest(`${field} names more than ${MAX_DELIVERED_RECORDS} records; send fewer IDs`);
  });
}

/** The numbers of partitions, by topic. */
export type PausedPartitions = ReadonlyMap<string, ReadonlySet<number>>;

export const NONE_PAUSED: PausedPartitions = new Map();

/** Throws INVALID_REQUEST if the list is too long, or names another topic than `topics`. */
export function parsePaused(
  field: string,
  partitions: readonly ConsumerPartitionOutput[],
  topics: readonly string[],
): PausedPartitions {
  if (partitions.length === 0) return NONE_PAUSED;
  if (partitions.length > MAX_PAUSED_PARTITIONS)
    throw invalidRequest(
      `${field} has ${partitions.length} partitions; name at most ${MAX_PAUSED_PARTITIONS}`,
    );
  const subscribed = new Set(topics);
  const paused = new Map<string, Set<number>>();
  for (const [at, { topic, partition }] of partitions.entries()) {
    if (!subscribed.has(topic) || partition < 0)
      throw invalidRequest(`${field}[${at}] is not a partition of join.topics; correct its topic or number`);
    paused.set(topic, (paused.get(topic) ?? new Set<number>()).add(partition));
  }
  return paused;
}

/**
 * Returns the options of a join with defaults applied. Throws INVALID_GROUP_ID for an empty group name, and
 * INVALID_REQUEST for other invalid fields.
 */
export function parseJoin(clusterId: string, join: ConsumeJoinOutput): ConsumerJoin & ConsumerIdentity {
  const topics = [...new Set(join.topics)];
  if (join.group === '') throw new TidemarkError('INVALID_GROUP_ID', 'join.group is empty; set a name');
  if (topics.length === 0 || topics.length > MAX_TOPICS)
    throw invalidRequest(`join.topics has ${topics.length} topics; name 1 to ${MAX_TOPICS}`);
  const maxRecords =
    fieldInRange('join.max_unacknowledged', join.maxUnacknowledged, 1, MAX_RECORDS) ?? MAX_RECORDS;
  return {
    maxMessageBytes: parseMaxMessageBytes('join.max_message_bytes', join.maxMessageBytes),
    groupId: join.group,
    topics,
    start: parseStart(join.start, topics),
    ...parseIdentity(clusterId, join),
    resumes: join.resumeToken.length > 0,
    resumeTimeoutMs: fieldInRange('join.resume_timeout_ms', join.resumeTimeoutMs, 2_000, 45_000) ?? 5_000,
    maxRecords,
    minRecords:
      fieldInRange('join.min_unacknowledged', join.minUnacknowledged, 1, maxRecords) ??
      Math.min(2, maxRecords),
    maxBytes:
      fieldInRange('join.max_unacknowledged_bytes', join.maxUnacknowledgedBytes, 1, 1024 * MIB) ?? 8 * MIB,
    processingTimeoutMs:
      fieldInRange('join.processing_timeout_ms', join.processingTimeoutMs, 1, 86_400_000) ?? 300_000,
    countsAttempts: join.countAttempts,
    partitionTimeoutMs: fieldInRange('join.partition_timeout_ms', join.partitionTimeoutMs, 1, 86_400_000),
  };
}

function parseIdentity(clusterId: string, join: ConsumeJoinOutput): ConsumerIdentity {
  const { group, member, resumeToken } = join;
  const counted = fieldInRange('join.stream_number', join.streamNumber, 1, MAX_INT32);
  if (member.length > MAX_MEMBER_LENGTH)
    throw invalidRequest(`join.member has ${member.length} characters; use at most ${MAX_MEMBER_LENGTH}`);
  if (resumeToken.length === 0) {
    if (join.processedDeliveryIds.length + join.heldDeliveryIds.length === 0)
      return {
        instanceId: member || undefined,
        ownerId: undefined,
        streamNumber: counted ?? 0,
        knownTopics: [],
      };
    throw invalidRequest('join has delivery IDs, but no resume_token; set the token of the last `joined`');
  }
  const {
    groupId,
    instanceId,
    memberId,
    topics: knownTopics,
  } = consumerToken.decode(clusterId, 'join.resume_token', resumeToken);
  if (groupId !== group || (member !== '' && member !== instanceId))
    throw invalidRequest(
      `join.resume_token belongs to member ${instanceId} of group ${groupId}; repeat its group and member, or join without it`,
    );
  const former = parseStreamMember(memberId);
  if (former === undefined || knownTopics.length > MAX_TOPICS)
    throw invalidTokenError('consumer', 'join.resume_token');
  const streamNumber = counted ?? former.streamNumber + 1;
  if (streamNumber > former.streamNumber)
    return { instanceId, ownerId: former.ownerId, streamNumber, knownTopics };
  throw invalidRequest(
    `join.stream_number is ${streamNumber}, but must be above ${former.streamNumber}; add 1 for each stream that the consumer opens`,
  );
}
