// Fetch. `FetchSessionCache` adds the partitions that the client has named in earlier requests of its
// session.

import { mayRepeatPartition, requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import type {
  FetchPartitionResponse,
  FetchPartitionOutput,
  FetchRequestOutput,
  FetchResponseData,
} from '@tidemark/messages';
import type { FetchedPartition, FetchResult } from '../server/fetch-session.ts';
import {
  groupByTopic,
  errorCode,
  errorCodeReplacing,
  defineHandler,
  type KafkaCall,
} from '../server/handler.ts';
import { defineApi, type RequestOf } from '../wire/api.ts';
import { checkDivergingEpochs, hasLastFetchedEpoch, OUT_OF_RANGE_OFFSET } from './diverging-epochs.ts';
import { dedupeKeepingLast, partitionKey } from './duplicate-items.ts';
import { isolationLevel } from './isolation-level.ts';
import { leaderEndpoints } from './leaders.ts';
import { needsNewBrokerNotice, withNewBrokerNotice } from './new-broker-notice.ts';
import { skipsMarkers, withoutOwnRecords } from './own-records.ts';
import { partitionError } from './partition-error.ts';

const { array, int16, int32, int64, int8, records, string, struct, uuid } = kafkaTypes;

export const fetch = defineApi({
  key: 1,
  name: 'Fetch',
  versions: [4, 18],
  flexibleSince: 12,
  request: {
    clusterId: string.nullable().or(null).since(12).tagged(0),
    replicaId: int32.or(-1).until(14),
    replicaState: struct({ replicaId: int32, replicaEpoch: int64 }).since(15).tagged(1),
    maxWaitMs: int32,
    minBytes: int32,
    maxBytes: int32,
    isolationLevel: int8,
    sessionId: int32.since(7),
    sessionEpoch: int32.or(-1).since(7),
    topics: array(
      struct({
        topic: string.until(12),
        topicId: uuid.since(13),
        partitions: array(
          struct({
            partition: int32,
            currentLeaderEpoch: int32.or(-1).since(9),
            fetchOffset: int64,
            lastFetchedEpoch: int32.or(-1).since(12),
            logStartOffset: int64.or(-1).since(5),
            partitionMaxBytes: int32,
            replicaDirectoryId: uuid.since(17).tagged(0),
            highWatermark: int64.or(Number.MAX_SAFE_INTEGER).since(18).tagged(1),
          }),
        ),
      }),
    ),
    forgottenTopicsData: array(
      struct({ topic: string.until(12), topicId: uuid.since(13), partitions: array(int32) }),
    ).since(7),
    rackId: string.since(11),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16.since(7),
    sessionId: int32.since(7),
    responses: array(
      struct({
        topic: string.until(12),
        topicId: uuid.since(13),
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            highWatermark: int64,
            lastStableOffset: int64.or(-1),
            logStartOffset: int64.or(-1).since(5),
            divergingEpoch: struct({ epoch: int32.or(-1), endOffset: int64.or(-1) })
              .since(12)
              .tagged(0),
            currentLeader: struct({ leaderId: int32.or(-1), leaderEpoch: int32.or(-1) })
              .since(12)
              .tagged(1),
            snapshotId: struct({ endOffset: int64.or(-1), epoch: int32.or(-1) })
              .since(12)
              .tagged(2),
            abortedTransactions: array(struct({ producerId: int64, firstOffset: int64 })).nullable(),
            preferredReadReplica: int32.or(-1).since(11),
            records: records.nullable().or(null),
          }),
        ),
      }),
    ),
    nodeEndpoints: array(
      struct({ nodeId: int32, host: string, port: int32, rack: string.nullable().or(null) }),
    )
      .since(16)
      .tagged(0),
  },
});

/**
 * Replaces the errors for a partition that has no leader yet and for a broker that is shutting down, because
 * the Java consumer would throw an exception for them. After NOT_LEADER_OR_FOLLOWER, it looks up the leader
 * again.
 */
const codeOf = errorCodeReplacing(['LEADER_NOT_AVAILABLE', 'REQUEST_TIMED_OUT'], 'NOT_LEADER_OR_FOLLOWER');

/**
 * Returns the aborted transactions sorted by first offset. The log orders them by their last offset, but with
 * that order kafkajs 2.2.4 delivers records of aborted transactions. Clients expect this list for
 * read_committed fetches, and null for read_uncommitted fetches.
 */
const abortedResponse = ({ abortedTransactions }: FetchPartitionResponse) =>
  abortedTransactions.toSorted((one, other) => one.firstOffset - other.firstOffset);

function errorCodeOf(result: FetchPartitionResponse, version: number): number {
  const code = codeOf(partitionError(result, version >= 13));
  // Clients understand KAFKA_STORAGE_ERROR only from version 6 on.
  const isUnknown = code === errorTable.KAFKA_STORAGE_ERROR.code && version < 6;
  return isUnknown ? errorTable.NOT_LEADER_OR_FOLLOWER.code : code;
}

const partitionResponse = (isCommitted: boolean, version: number) => (result: FetchResult) => ({
  partitionIndex: result.partition,
  errorCode: errorCodeOf(result, version),
  highWatermark: result.highWatermark,
  lastStableOffset: result.lastStableOffset,
  logStartOffset: result.logStartOffset,
  divergingEpoch: result.divergingEpoch,
  abortedTransactions: isCommitted ? abortedResponse(result) : null,
  currentLeader: result.currentLeader,
  preferredReadReplica: result.preferredReadReplica ?? -1,
  records: result.parts,
});

function partitionsOf({ topics }: RequestOf<typeof fetch>): FetchedPartition[] {
  const named: FetchedPartition[] = [];
  for (const { topic, topicId, partitions } of topics) {
    for (const {
      partition,
      currentLeaderEpoch,
      fetchOffset,
      lastFetchedEpoch,
      partitionMaxBytes,
    } of partitions) {
      named.push({
        topic,
        topicId,
        partition,
        currentLeaderEpoch: Math.max(-1, currentLeaderEpoch),
        // A negative offset is made to fail with OFFSET_OUT_OF_RANGE, after which clients reset their
        // position.
        fetchOffset: fetchOffset < 0 ? OUT_OF_RANGE_OFFSET : fetchOffset,
        lastFetchedEpoch: Math.max(-1, lastFetchedEpoch),
        partitionMaxBytes: Math.max(1, partitionMaxBytes),
        positionId: 0,
      });
    }
  }
  return mayRepeatPartition(named) ? dedupeKeepingLast(named, partitionKey) : named;
}

/** Reads the partitions, and leaves out Tidemark's own records. */
async function fetchVisible(
  { run, version, knownGaps }: KafkaCall,
  request: FetchRequestOutput,
): Promise<FetchResponseData> {
  if (!skipsMarkers(version)) {
    const read = (partitions: FetchPartitionOutput[]) => run(requests.fetch, { ...request, partitions });
    return knownGaps.fetch(request.partitions, version, read);
  }
  const { results, throttleMs } = await run(requests.fetch, request);
  return { results: results.map((result) => withoutOwnRecords(result, version)), throttleMs };
}

const NOTHING = { errorCode: 0, sessionId: 0, responses: [], nodeEndpoints: [] };

export const fetchHandler = defineHandler(fetch, {
  async handle(call, request) {
    const { context, run, version, fetchSessions, caller, connection, knownBrokers } = call;
    const { sessionId, sessionEpoch, maxWaitMs, minBytes, maxBytes, rackId } = request;
    const now = (): number => context.clock.monotonicMs();
    const partitions = partitionsOf(request);
    const forgotten = request.forgottenTopicsData.flatMap(({ topic, topicId, partitions: indexes }) =>
      indexes.map((partition) => ({ topic, topicId, partition })),
    );
    const session = {
      sessionId,
      sessionEpoch,
      usesTopicIds: version >= 13,
      partitions,
      forgotten,
      principal: caller.principal,
      memory: connection.memory,
    };
    const fetching = fetchSessions.begin(session, now());
    if (typeof fetching === 'string') return { ...NOTHING, errorCode: errorTable[fetching].code };
    // A client ends a session with an empty request.
    if (fetching.partitions.length === 0) return NOTHING;
    const checked = fetching.partitions.some(hasLastFetchedEpoch)
      ? await checkDivergingEpochs({ run }, fetching.partitions)
      : undefined;
    const requested: FetchRequestOutput = {
      // In Kafka, a fetch with `minBytes` 0 returns immediately. In the `api` package, `minBytes` 0 selects
      // the default, so the wait is disabled explicitly.
      maxWaitMs: minBytes <= 0 ? 0 : Math.max(0, maxWaitMs),
      minBytes: Math.max(0, minBytes),
      maxBytes: Math.max(1, maxBytes),
      inlineBindings: null,
      rackId,
      isolationLevel: isolationLevel(request.isolationLevel),
      partitions: (checked ?? fetching).partitions as FetchPartitionOutput[],
    };
    const { results: read, throttleMs } = await fetchVisible(call, requested);
    const results = needsNewBrokerNotice(requested)
      ? await withNewBrokerNotice({ context, knownBrokers }, read)
      : read;
    const response = fetching.finish(checked?.complete(results) ?? results, now());
    const topics = groupByTopic(
      response.results,
      ({ topic, topicId }) => (version >= 13 ? topicId : topic),
      partitionResponse(requested.isolationLevel === 'ISOLATION_LEVEL_READ_COMMITTED', version),
    );
    return {
      throttleTimeMs: throttleMs,
      errorCode: response.error === undefined ? 0 : errorTable[response.error].code,
      sessionId: response.sessionId,
      responses: topics.map(({ first, partitions: responses }) => ({
        topic: first.topic,
        topicId: first.topicId,
        partitions: responses,
      })),
      nodeEndpoints: leaderEndpoints(context, response.results),
    };
  },
  errorResponse: (_request, error) => ({ ...NOTHING, errorCode: errorCode(error) }),
});
