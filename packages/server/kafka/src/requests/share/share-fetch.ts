// ShareFetch. `ShareSessionCache` adds the partitions that the client has named in earlier requests of its
// session. Acknowledgements are applied before records are fetched.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import type {
  ShareAcknowledgePartitionResponse,
  ShareFetchPartitionResponse,
  ShareFetchResponseData,
} from '@tidemark/messages';
import {
  groupByTopic,
  errorCode,
  errorCodeReplacing,
  defineHandler,
  type KafkaCall,
} from '../../server/handler.ts';
import type { ResolvedShareRequest, ShareMember } from '../../server/share-session-cache.ts';
import { leaderEndpoints } from '../leaders.ts';
import { splitAcquiredRanges } from './acquired-batches.ts';
import {
  acknowledge,
  acknowledgedPartitions,
  checkMember,
  leaderOf,
  memberOf,
  resultsOrThrow,
} from './acknowledgements.ts';
import { partitionError } from '../partition-error.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';

const { array, boolean, int16, int32, int64, int8, records, string, struct, uuid } = kafkaTypes;

export const shareFetch = defineApi({
  key: 78,
  name: 'ShareFetch',
  versions: [1, 2],
  flexibleSince: 1,
  request: {
    groupId: string.nullable(),
    memberId: string.nullable(),
    shareSessionEpoch: int32,
    maxWaitMs: int32,
    minBytes: int32,
    maxBytes: int32,
    maxRecords: int32,
    batchSize: int32,
    shareAcquireMode: int8.since(2),
    isRenewAck: boolean.since(2),
    topics: array(
      struct({
        topicId: uuid,
        partitions: array(
          struct({
            partitionIndex: int32,
            acknowledgementBatches: array(
              struct({ firstOffset: int64, lastOffset: int64, acknowledgeTypes: array(int8) }),
            ),
          }),
        ),
      }),
    ),
    forgottenTopicsData: array(struct({ topicId: uuid, partitions: array(int32) })),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable().or(null),
    acquisitionLockTimeoutMs: int32,
    responses: array(
      struct({
        topicId: uuid,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            errorMessage: string.nullable().or(null),
            acknowledgeErrorCode: int16,
            acknowledgeErrorMessage: string.nullable().or(null),
            currentLeader: struct({ leaderId: int32, leaderEpoch: int32 }),
            records,
            acquiredRecords: array(struct({ firstOffset: int64, lastOffset: int64, deliveryCount: int16 })),
          }),
        ),
      }),
    ),
    nodeEndpoints: array(
      struct({ nodeId: int32, host: string, port: int32, rack: string.nullable().or(null) }),
    ),
  },
});

/** `share.acquire.mode=record_limit` */
const RECORD_LIMIT = 1;

/**
 * Replaces errors for which the Java consumer would throw an exception. After NOT_LEADER_OR_FOLLOWER, it
 * looks up the leader again.
 */
const fetchError = errorCodeReplacing(
  [
    'COORDINATOR_LOAD_IN_PROGRESS',
    'COORDINATOR_NOT_AVAILABLE',
    'FENCED_STATE_EPOCH',
    'INVALID_REQUEST',
    'LEADER_NOT_AVAILABLE',
    'NETWORK_EXCEPTION',
    'NOT_COORDINATOR',
    'OFFSET_OUT_OF_RANGE',
    'REQUEST_TIMED_OUT',
    'RESOURCE_NOT_FOUND',
    'THROTTLING_QUOTA_EXCEEDED',
    'UNSUPPORTED_VERSION',
  ],
  'NOT_LEADER_OR_FOLLOWER',
);

const NOTHING = { errorCode: 0, acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] };
const NO_RECORDS: ShareFetchResponseData = { results: [], throttleMs: 0 };

type Request = RequestOf<typeof shareFetch>;

export const shareFetchHandler = defineHandler(shareFetch, {
  async handle(call, request) {
    const { context, connection, caller, shareSessions } = call;
    const member = await memberOf(call, request);
    const acknowledgements = acknowledgedPartitions(request);
    if (request.shareSessionEpoch === 0 && acknowledgements.length > 0) {
      return errorOf('INVALID_REQUEST', 'the first request of a share session has acknowledgements');
    }
    const { isRenewAck, maxWaitMs, minBytes, maxBytes, maxRecords } = request;
    if (isRenewAck && [maxWaitMs, minBytes, maxBytes, maxRecords].some((limit) => limit !== 0)) {
      return errorOf(
        'INVALID_REQUEST',
        'a request that renews locks cannot fetch: set MaxWaitMs, MinBytes, MaxBytes and MaxRecords to 0',
      );
    }
    if (request.shareSessionEpoch === 0) await checkMember(call, member);
    const begun = shareSessions.fetch(connection, {
      ...member,
      principal: caller.principal,
      namespace: context.metadata.image.namespaceOf(member.groupId)?.name,
      epoch: request.shareSessionEpoch,
      added: request.topics.flatMap(({ topicId, partitions }) =>
        partitions.map(({ partitionIndex: partition }) => ({ topic: '', topicId, partition })),
      ),
      forgotten: request.forgottenTopicsData.flatMap(({ topicId, partitions }) =>
        partitions.map((partition) => ({ topic: '', topicId, partition })),
      ),
    });
    if (typeof begun === 'string') return errorOf(begun);
    // `acknowledge` is started first, so the acknowledgements are applied before the fetch chooses records.
    // The calls overlap so that their changes are persisted together.
    const [acknowledged, fetched] = await Promise.all([
      acknowledge(call, member, acknowledgements),
      fetch(call, member, request, begun),
    ]);
    if (begun.isFinal) context.sharePartitions.memberGone(member.groupId, member.memberId, 'closed');
    const results = resultsOf(acknowledged, resultsOrThrow(fetched), begun.isNew);
    const topics = groupByTopic(
      results,
      ({ topicId }) => topicId,
      (result) => partitionResponse(result, request.batchSize),
    );
    return {
      ...NOTHING,
      throttleTimeMs: fetched.throttleMs ?? 0,
      acquisitionLockTimeoutMs: context.sharePartitions.lockMs(member.groupId),
      responses: topics.map(({ topic, partitions }) => ({ topicId: topic, partitions })),
      nodeEndpoints: leaderEndpoints(context, results),
    };
  },
  errorResponse: (_request, error) => ({
    ...NOTHING,
    errorCode: errorCode(error),
    errorMessage: error.message,
  }),
});

function errorOf(error: keyof typeof errorTable, errorMessage: string = errorTable[error].message) {
  return { ...NOTHING, errorCode: errorTable[error].code, errorMessage };
}

async function fetch(
  { run }: KafkaCall,
  { groupId, memberId }: ShareMember,
  request: Request,
  { partitions }: ResolvedShareRequest,
): Promise<ShareFetchResponseData> {
  const { maxWaitMs, maxBytes, maxRecords } = request;
  // A client that only renews its locks requests no records.
  if (partitions.length === 0 || maxBytes <= 0 || maxRecords <= 0) return NO_RECORDS;
  return run(requests.shareFetch, {
    groupId,
    memberId,
    partitions: [...partitions],
    maxWaitMs,
    maxBytes,
    maxRecords,
    minBytes: Math.max(0, request.minBytes),
    exact: request.shareAcquireMode === RECORD_LIMIT,
    // Locks that a previous leader granted to this member can end, because Kafka's clients discard the
    // records that they received from that leader.
    endsFormerLocks: true,
    withMarkers: true,
    reportsStarts: false,
  });
}

interface Result extends ShareFetchPartitionResponse {
  readonly acknowledgeError?: ShareAcknowledgePartitionResponse['error'];
}

/**
 * Merges the acknowledgement and fetch results by partition. Partitions without records, errors or
 * acknowledgements are omitted, except in the first response of a session.
 */
function resultsOf(
  acknowledged: readonly ShareAcknowledgePartitionResponse[],
  fetched: readonly ShareFetchPartitionResponse[],
  isNew: boolean,
): readonly Result[] {
  const results = new Map<string, Result>();
  const responseKey = ({ topicId, partition }: ShareAcknowledgePartitionResponse): string =>
    `${topicId}/${partition}`;
  for (const { error, ...response } of acknowledged) {
    const nothing = { acquired: [], parts: [], sizeBytes: 0 };
    results.set(responseKey(response), {
      ...response,
      ...nothing,
      ...(error && { acknowledgeError: error }),
    });
  }
  for (const response of fetched) {
    const known = results.get(responseKey(response));
    if (known !== undefined || isNew || response.error !== undefined || response.acquired.length > 0) {
      results.set(responseKey(response), { ...known, ...response });
    }
  }
  return [...results.values()];
}

const partitionResponse = (result: Result, batchSize: number) => ({
  partitionIndex: result.partition,
  errorCode: fetchError(partitionError(result, true)),
  errorMessage: result.error?.message ?? null,
  acknowledgeErrorCode: errorCode(partitionError({ ...result, error: result.acknowledgeError }, true)),
  acknowledgeErrorMessage: result.acknowledgeError?.message ?? null,
  currentLeader: leaderOf(result),
  records: result.parts,
  acquiredRecords: splitAcquiredRanges(result, batchSize),
});
