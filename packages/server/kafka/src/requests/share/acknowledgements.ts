// Acknowledgements of share group members, which ShareFetch and ShareAcknowledge have in common.

import { requests, mayJoinGroup } from '@tidemark/api';
import { errorName, TidemarkError } from '@tidemark/core';
import type {
  ShareAcknowledgePartitionResponse,
  ShareAcknowledgementOutput,
  ShareAcknowledgePartitionOutput,
  ShareAcknowledgeTypeOutput,
  ResponseError,
} from '@tidemark/messages';
import type { KafkaCall } from '../../server/handler.ts';
import type { ShareMember } from '../../server/share-session-cache.ts';
import { dedupeKeepingLast, partitionKey } from '../duplicate-items.ts';

/**
 * Empty values for a job's result and progress reports, which acknowledgements in Kafka's protocol cannot
 * carry.
 */
const NO_CONTENT = {
  result: new Uint8Array(0),
  stack: '',
  progress: new Uint8Array(0),
  logs: [],
  successorIds: [],
};

/**
 * Acknowledgement types, indexed by Kafka's codes. Kafka's RELEASE maps to FAIL, because in Kafka a release
 * counts as a delivery attempt.
 */
const TYPES: readonly ShareAcknowledgeTypeOutput[] = [
  'SHARE_ACKNOWLEDGE_TYPE_GAP',
  'SHARE_ACKNOWLEDGE_TYPE_ACCEPT',
  'SHARE_ACKNOWLEDGE_TYPE_FAIL',
  'SHARE_ACKNOWLEDGE_TYPE_REJECT',
  'SHARE_ACKNOWLEDGE_TYPE_RENEW',
];

interface Topic {
  readonly topicId: string;
  readonly partitions: readonly {
    readonly partitionIndex: number;
    readonly acknowledgementBatches: readonly {
      readonly firstOffset: number;
      readonly lastOffset: number;
      readonly acknowledgeTypes: readonly number[];
    }[];
  }[];
}

const RENEW = TYPES.indexOf('SHARE_ACKNOWLEDGE_TYPE_RENEW');

type Batch = Topic['partitions'][number]['acknowledgementBatches'][number];

/**
 * Batches are in order and do not overlap, and only a request with `isRenewAck` can renew locks (KIP-1222).
 */
const areValid = (batches: readonly Batch[], isRenewAck: boolean): boolean =>
  batches.every(
    ({ firstOffset, acknowledgeTypes }, at) =>
      firstOffset > (batches[at - 1]?.lastOffset ?? -1) &&
      acknowledgeTypes.every((code) => TYPES[code] !== undefined && (isRenewAck || code !== RENEW)),
  );

/** The partitions with acknowledgements. */
export function acknowledgedPartitions({
  topics,
  isRenewAck,
}: {
  readonly topics: readonly Topic[];
  readonly isRenewAck: boolean;
}): ShareAcknowledgePartitionOutput[] {
  const named = topics.flatMap(({ topicId, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, acknowledgementBatches: batches }) => {
      if (batches.length === 0) return [];
      const isValid = areValid(batches, isRenewAck);
      const acknowledgements = batches.map(
        ({ firstOffset, lastOffset, acknowledgeTypes }): ShareAcknowledgementOutput => ({
          firstOffset,
          lastOffset,
          // Kafka's acknowledgements do not say which delivery attempt of the record they refer to.
          deliveryCount: 0,
          reason: '',
          lockDurationMs: 0,
          hasSucceeded: false,
          ...NO_CONTENT,
          // Invalid batches are passed on without types, so that the `api` package rejects them as malformed.
          types: isValid ? acknowledgeTypes.map((code) => TYPES[code]!) : [],
        }),
      );
      return [{ topic: '', topicId, partition, acknowledgements, transfer: null, inventory: null }];
    }),
  );
  return dedupeKeepingLast(named, partitionKey);
}

/**
 * The member that has sent a request. Throws if the request has no IDs, or the client may not read the group.
 */
export async function memberOf(
  call: KafkaCall,
  { groupId, memberId }: { readonly groupId: string | null; readonly memberId: string | null },
): Promise<ShareMember> {
  if (groupId === null || memberId === null || memberId === '') {
    throw new TidemarkError('INVALID_REQUEST', 'the request needs a group ID and a member ID');
  }
  const member = { groupId, memberId };
  if (!mayJoinGroup(call.context, call.caller, groupId)) await checkMember(call, member);
  return member;
}

export async function acknowledge(
  { run }: Pick<KafkaCall, 'run'>,
  { groupId, memberId }: ShareMember,
  partitions: ShareAcknowledgePartitionOutput[],
): Promise<readonly ShareAcknowledgePartitionResponse[]> {
  if (partitions.length === 0) return [];
  return resultsOrThrow(
    await run(requests.shareAcknowledge, {
      groupId,
      memberId,
      partitions,
      leaving: false,
      mayLinger: false,
      transaction: null,
    }),
  );
}

/**
 * Throws if the client is not a member of the group or may not read it. The check runs before a session is
 * opened, so that an unauthorized client cannot replace a member's session.
 */
export async function checkMember({ run }: Pick<KafkaCall, 'run'>, member: ShareMember): Promise<void> {
  const { groupId, memberId } = member;
  resultsOrThrow(
    await run(requests.shareAcknowledge, {
      groupId,
      memberId,
      partitions: [],
      transaction: null,
      leaving: false,
      mayLinger: false,
    }),
  );
}

/** Throws the error of a request that was rejected as a whole. */
export function resultsOrThrow<Result>({
  error,
  results = [],
}: {
  readonly error?: ResponseError;
  readonly results?: readonly Result[];
}): readonly Result[] {
  if (error !== undefined) throw new TidemarkError(errorName(error.code), error.message);
  return results;
}

/**
 * Returns the current leader for a response. If the leader is unknown, both fields are -1, which clients
 * ignore.
 */
export const leaderOf = ({ currentLeader }: ShareAcknowledgePartitionResponse) =>
  currentLeader ?? { leaderId: -1, leaderEpoch: -1 };
