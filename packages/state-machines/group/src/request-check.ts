// Validates requests, so that nothing is accepted that cannot be stored in `__consumer_offsets`.

import { exceedsMaxStringBytes, MAX_STRING_BYTES } from '@tidemark/codec';
import { encodeUtf8, failure, isTopicName, MAX_INT32, type Failure } from '@tidemark/core';
import { STATIC_LEFT_EPOCH } from './consumer/consumer-group.ts';
import { JOIN_EPOCH } from './consumer/consumer-request.ts';
import { MAX_DECLINED_PARTITIONS } from './consumer/declined-partitions.ts';
import type { ConsumerHeartbeatRequest, GroupRequest, JoinRequest, OffsetToCommit } from './group-request.ts';
import type { GroupSettings } from './group-settings.ts';

/**
 * -2 stands for the start of a partition and -1 for its end, as in ListOffsets. Kafka accepts both, and
 * kafkajs commits them to reset a group or after OFFSET_OUT_OF_RANGE. Other clients treat negative offsets as
 * missing.
 */
const MIN_OFFSET = -2;

/**
 * As in Kafka, consumers without a group can commit their offsets under an empty group ID. Such a group has
 * no members.
 */
const ALLOW_EMPTY_ID: ReadonlySet<GroupRequest['type']> = new Set([
  'commitOffsets',
  'refreshOffsets',
  'deleteGroup',
  'endTransaction',
]);

export function checkRequest(request: GroupRequest, settings: GroupSettings): Failure | undefined {
  const { groupId, type } = request;
  if (groupId === '' && !ALLOW_EMPTY_ID.has(type)) return failure('INVALID_GROUP_ID');
  if (exceedsMaxStringBytes(groupId)) {
    return failure('INVALID_GROUP_ID', `A group ID can have at most ${MAX_STRING_BYTES} bytes.`);
  }
  if (request.type === 'consumerHeartbeat') return checkConsumerHeartbeat(request);
  return request.type === 'join' ? checkJoin(request, settings) : undefined;
}

/** Same rules as Kafka's `GroupCoordinatorService`. */
function checkConsumerHeartbeat(request: ConsumerHeartbeatRequest): Failure | undefined {
  const { memberId, memberEpoch, instanceId, clientId, rack, topics, pattern, rebalanceTimeoutMs } = request;
  const isJoin = memberEpoch === JOIN_EPOCH;
  const isShare = request.isShare === true;
  const problems: readonly (readonly [boolean, string])[] = [
    [memberId === '', 'has no member ID'],
    [!isInt32(memberEpoch, STATIC_LEFT_EPOCH), `has the member epoch ${memberEpoch}`],
    [memberEpoch === STATIC_LEFT_EPOCH && instanceId === undefined, 'has epoch -2, but no instance ID'],
    [isJoin && rebalanceTimeoutMs === undefined, 'joins without a rebalance timeout'],
    [!isInt32(rebalanceTimeoutMs ?? 0, 0), `has the rebalance timeout ${rebalanceTimeoutMs}`],
    [
      request.sessionTimeoutMs !== undefined &&
        !(request.sessionTimeoutMs >= 1_000 && request.sessionTimeoutMs <= 45_000),
      `has the session timeout ${request.sessionTimeoutMs}, outside of 1000 to 45000 ms`,
    ],
    [isJoin && topics === undefined && pattern === undefined, 'joins without subscribed topics'],
    [isShare && isJoin && topics?.length === 0, 'joins without subscribed topics'],
    [
      (request.declined?.size ?? 0) > MAX_DECLINED_PARTITIONS,
      `declines more than ${MAX_DECLINED_PARTITIONS} partitions`,
    ],
    [isShare && rack === '', 'has an empty rack ID'],
  ];
  const [, problem] = problems.find(([isWrong]) => isWrong) ?? [];
  if (problem !== undefined) return failure('INVALID_REQUEST', `The heartbeat ${problem}.`);
  const texts = [memberId, instanceId ?? '', clientId, rack ?? '', pattern ?? '', ...(topics ?? [])];
  if (!texts.some(exceedsMaxStringBytes)) return undefined;
  return failure(
    'INVALID_REQUEST',
    `The IDs and names of a member can have at most ${MAX_STRING_BYTES} bytes.`,
  );
}

function checkJoin(request: JoinRequest, settings: GroupSettings): Failure | undefined {
  const { sessionTimeoutMs, rebalanceTimeoutMs } = request;
  const { minSessionTimeoutMs, maxSessionTimeoutMs } = settings;
  if (!(sessionTimeoutMs >= minSessionTimeoutMs && sessionTimeoutMs <= maxSessionTimeoutMs)) {
    const message = `The session timeout is ${sessionTimeoutMs} ms; it must be from ${minSessionTimeoutMs} to ${maxSessionTimeoutMs} ms.`;
    return failure('INVALID_SESSION_TIMEOUT', message);
  }
  if (!isInt32(rebalanceTimeoutMs, 0)) {
    return failure(
      'INVALID_REQUEST',
      `The rebalance timeout is ${rebalanceTimeoutMs} ms; it must be from 0 to ${MAX_INT32} ms.`,
    );
  }
  const { newMemberId, instanceId, clientId, clientHost, protocolType, protocols } = request;
  const texts = [newMemberId, instanceId ?? '', clientId, clientHost, protocolType];
  if ([...texts, ...protocols.map(({ name }) => name)].some(exceedsMaxStringBytes)) {
    return failure(
      'INVALID_REQUEST',
      `The IDs and names of a member can have at most ${MAX_STRING_BYTES} bytes.`,
    );
  }
  return undefined;
}

/** Validates one offset of a commit. Other offsets in the request may still be accepted. */
export function checkOffset(requested: OffsetToCommit, settings: GroupSettings): Failure | undefined {
  const { topic, partition, offset, leaderEpoch, metadata } = requested;
  if (!isTopicName(topic)) return failure('INVALID_TOPIC_EXCEPTION');
  const isOffset = Number.isSafeInteger(offset) && offset >= MIN_OFFSET;
  if (!isInt32(partition, 0) || !isInt32(leaderEpoch, -1) || !isOffset) {
    const message = `Partition ${partition}, offset ${offset} or leader epoch ${leaderEpoch} is out of range.`;
    return failure('INVALID_REQUEST', message);
  }
  const size = encodeUtf8(metadata).length;
  const limit = Math.min(settings.offsetMetadataMaxBytes, MAX_STRING_BYTES);
  if (size <= limit) return undefined;
  const message = `The metadata has ${size} bytes, above the limit of ${limit} (offset.metadata.max.bytes).`;
  return failure('OFFSET_METADATA_TOO_LARGE', message);
}

function isInt32(value: number, minimum: number): boolean {
  return Number.isInteger(value) && value >= minimum && value <= MAX_INT32;
}
