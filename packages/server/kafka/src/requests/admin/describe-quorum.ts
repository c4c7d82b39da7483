// DescribeQuorum (KIP-595, KIP-836, KIP-853).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import type { QuorumReplica } from '@tidemark/messages';
import { defineHandler } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, int64, string, struct, uint16, uuid } = kafkaTypes;

export const describeQuorum = defineApi({
  key: 55,
  name: 'DescribeQuorum',
  versions: [0, 2],
  flexibleSince: 0,
  request: {
    topics: array(struct({ topicName: string, partitions: array(struct({ partitionIndex: int32 })) })),
  },
  response: {
    errorCode: int16,
    errorMessage: string.nullable().since(2),
    topics: array(
      struct({
        topicName: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            errorMessage: string.nullable().since(2),
            leaderId: int32,
            leaderEpoch: int32,
            highWatermark: int64,
            currentVoters: array(
              struct({
                replicaId: int32,
                replicaDirectoryId: uuid.since(2),
                logEndOffset: int64,
                lastFetchTimestamp: int64.or(-1).since(1),
                lastCaughtUpTimestamp: int64.or(-1).since(1),
              }),
            ),
            observers: array(
              struct({
                replicaId: int32,
                replicaDirectoryId: uuid.since(2),
                logEndOffset: int64,
                lastFetchTimestamp: int64.or(-1).since(1),
                lastCaughtUpTimestamp: int64.or(-1).since(1),
              }),
            ),
          }),
        ),
      }),
    ),
    nodes: array(
      struct({ nodeId: int32, listeners: array(struct({ name: string, host: string, port: uint16 })) }),
    ).since(2),
  },
});

const METADATA_TOPIC = '__cluster_metadata';

const replicaResponse = (replica: QuorumReplica, wallMs: number) => {
  const { nodeId = -1, directoryId = '', matchOffset = -1, lastContactMs = -1, lag = -1 } = replica;
  const lastFetchTimestamp = lastContactMs < 0 ? -1 : wallMs - lastContactMs;
  return {
    replicaId: nodeId,
    replicaDirectoryId: directoryId,
    logEndOffset: matchOffset,
    lastFetchTimestamp,
    lastCaughtUpTimestamp: lag === 0 ? lastFetchTimestamp : -1,
  };
};

export const describeQuorumHandler = defineHandler(describeQuorum, {
  async handle({ context, run }, { topics }) {
    const quorum = await run(requests.describeQuorum, { allowStale: false, timeoutMs: 0 });
    if (quorum.error != null) return { ...errorFields(quorum.error), topics: [], nodes: [] };
    const { voters = [], observers = [], leaderId = -1, term = -1, commitOffset = -1 } = quorum;
    const wallMs = context.clock.wallMs();
    const log = {
      ...errorFields(undefined),
      leaderId,
      leaderEpoch: term,
      highWatermark: commitOffset,
      currentVoters: voters.map((voter) => replicaResponse(voter, wallMs)),
      observers: observers.map((observer) => replicaResponse(observer, wallMs)),
    };
    const unknown = {
      ...errorFields(errorTable.UNKNOWN_TOPIC_OR_PARTITION),
      leaderId: -1,
      leaderEpoch: -1,
      highWatermark: -1,
      currentVoters: [],
      observers: [],
    };
    return {
      ...errorFields(undefined),
      topics: topics.map(({ topicName, partitions }) => ({
        topicName,
        partitions: partitions.map(({ partitionIndex }) => ({
          partitionIndex,
          ...(topicName === METADATA_TOPIC && partitionIndex === 0 ? log : unknown),
        })),
      })),
      nodes: voters.map(({ nodeId = -1, host = '', port = 0 }) => ({
        nodeId,
        listeners: [{ name: 'PEER', host, port }],
      })),
    };
  },
  errorResponse: (_request, error) => ({ ...errorFields(error), topics: [], nodes: [] }),
});
