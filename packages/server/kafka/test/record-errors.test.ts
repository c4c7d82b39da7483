// Errors of requests for records: each must be one after which clients do what Tidemark's own client does.

import { expect } from 'chai';
import { type BrokerContext, ANONYMOUS_CALLER } from '@tidemark/api';
import { errorTable, type ErrorName } from '@tidemark/core';
import { errorDetail, type FetchPartitionResponse, type ProducePartitionResponse } from '@tidemark/messages';
import { fetchHandler } from '../src/requests/fetch.ts';
import { initProducerIdHandler } from '../src/requests/init-producer-id.ts';
import { KnownGaps } from '../src/requests/known-gaps.ts';
import { produceResponse } from '../src/requests/produce.ts';
import { FetchSessionCache } from '../src/server/fetch-session-cache.ts';
import type { KafkaCall } from '../src/server/handler.ts';

const context = { clock: { monotonicMs: () => 0 }, metadata: {} } as unknown as BrokerContext;
const topicPartition = { topic: 'orders', topicId: '', partition: 0 };

const callWith = (response: object): KafkaCall =>
  ({
    context,
    version: 12,
    caller: ANONYMOUS_CALLER,
    fetchSessions: new FetchSessionCache(0),
    connection: {},
    knownGaps: new KnownGaps(context, {} as never),
    run: () => Promise.resolve(response),
  }) as unknown as KafkaCall;

describe('errors of requests for records', () => {
  it('let consumers look for the leader while there is none', async () => {
    const codeFor = async (name: ErrorName, version = 12): Promise<number> => {
      const result: FetchPartitionResponse = {
        ...topicPartition,
        error: errorDetail(name, ''),
        highWatermark: -1,
        lastStableOffset: -1,
        logStartOffset: -1,
        leaderEpoch: -1,
        parts: [],
        sizeBytes: 0,
        positionId: 0,
        abortedTransactions: [],
      };
      const partition = { partition: 0, currentLeaderEpoch: -1, fetchOffset: 0, partitionMaxBytes: 1 };
      const request = {
        maxWaitMs: 0,
        minBytes: 1,
        maxBytes: 1,
        sessionId: 0,
        sessionEpoch: -1,
        topics: [{ topic: 'orders', topicId: '', partitions: [partition] }],
        forgottenTopicsData: [],
      };
      const response = await fetchHandler.handle(
        { ...callWith({ results: [result], throttleMs: 0 }), version },
        request,
      );
      const { responses } = response as { responses: { partitions: { errorCode: number }[] }[] };
      return responses[0]!.partitions[0]!.errorCode;
    };
    const { code } = errorTable.NOT_LEADER_OR_FOLLOWER;
    expect(await codeFor('LEADER_NOT_AVAILABLE')).to.equal(code);
    expect(await codeFor('REQUEST_TIMED_OUT')).to.equal(code);
    expect(await codeFor('KAFKA_STORAGE_ERROR', 5)).to.equal(code);
    expect(await codeFor('KAFKA_STORAGE_ERROR', 6)).to.equal(errorTable.KAFKA_STORAGE_ERROR.code);
    expect(await codeFor('OFFSET_OUT_OF_RANGE')).to.equal(errorTable.OFFSET_OUT_OF_RANGE.code);
  });

  it('let producers repeat records that a busy broker has not taken', () => {
    const codeFor = (name: ErrorName, version = 9): number => {
      const result: ProducePartitionResponse = {
        ...topicPartition,
        error: errorDetail(name, ''),
        baseOffset: -1,
        logAppendTimeMs: -1,
        logStartOffset: -1,
        leaderEpoch: -1,
        inSyncReplicas: [],
        onDisk: false,
        duplicate: false,
      };
      const { responses } = produceResponse(context, { results: [result], throttleMs: 0 }, version);
      return responses[0]!.partitionResponses[0]!.errorCode;
    };
    const { code } = errorTable.NOT_ENOUGH_REPLICAS;
    expect(codeFor('THROTTLING_QUOTA_EXCEEDED')).to.equal(code);
    expect(codeFor('REPLICA_NOT_AVAILABLE')).to.equal(code);
    expect(codeFor('KAFKA_STORAGE_ERROR', 3)).to.equal(errorTable.NOT_LEADER_OR_FOLLOWER.code);
    expect(codeFor('KAFKA_STORAGE_ERROR', 4)).to.equal(errorTable.KAFKA_STORAGE_ERROR.code);
    expect(codeFor('RECORD_LIST_TOO_LARGE')).to.equal(errorTable.RECORD_LIST_TOO_LARGE.code);
  });

  it('let idempotent producers start when there is an active controller again', async () => {
    const codeFor = async (name: ErrorName): Promise<unknown> => {
      const call = callWith({ error: errorDetail(name, '') });
      const response = await initProducerIdHandler.handle(call, { transactionalId: null });
      return (response as { errorCode: number }).errorCode;
    };
    const { code } = errorTable.COORDINATOR_LOAD_IN_PROGRESS;
    expect(await codeFor('NOT_CONTROLLER')).to.equal(code);
    expect(await codeFor('REQUEST_TIMED_OUT')).to.equal(code);
    const denied = errorTable.CLUSTER_AUTHORIZATION_FAILED.code;
    expect(await codeFor('CLUSTER_AUTHORIZATION_FAILED')).to.equal(denied);
  });
});
