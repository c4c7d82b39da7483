// TxnOffsetCommit. Since version 5, the coordinator of the group adds it to the transaction (KIP-890).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { errorDetail, type TxnOffsetCommitResponse, type ResponseError } from '@tidemark/messages';
import { defineHandler } from '../../server/handler.ts';
import { topicResults } from '../groups/offset-results.ts';
import { defineApi } from '../../wire/api.ts';

const { array, freeText, int16, int32, int64, string, struct } = kafkaTypes;

export const txnOffsetCommit = defineApi({
  key: 28,
  name: 'TxnOffsetCommit',
  versions: [0, 5],
  flexibleSince: 3,
  request: {
    transactionalId: string,
    groupId: string,
    producerId: int64,
    producerEpoch: int16,
    generationId: int32.or(-1).since(3),
    memberId: string.since(3),
    groupInstanceId: string.nullable().or(null).since(3),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            committedOffset: int64,
            committedLeaderEpoch: int32.or(-1).since(2),
            committedMetadata: freeText.nullable(),
          }),
        ),
      }),
    ),
  },
  response: {
    throttleTimeMs: int32.or(0),
    topics: array(
      struct({ name: string, partitions: array(struct({ partitionIndex: int32, errorCode: int16 })) }),
    ),
  },
});

/** STALE_MEMBER_EPOCH of the group protocol of KIP-848. */
const STALE_MEMBER_EPOCH = 113;

type Failed = Partial<ResponseError> | null;

/** Producers abort the transaction after ILLEGAL_GENERATION. They regard STALE_MEMBER_EPOCH as fatal. */
const withoutEpoch = (error: Failed = null): Failed =>
  error?.code === STALE_MEMBER_EPOCH ? errorDetail('ILLEGAL_GENERATION', error.message ?? '') : error;

/** Clients of versions before 4 do not expect TRANSACTION_ABORTABLE. */
function errorIn({ error = null }: TxnOffsetCommitResponse, version: number): Failed {
  const isAbortable = error?.code === errorTable.TRANSACTION_ABORTABLE.code;
  return isAbortable && version < 4
    ? errorDetail('INVALID_TXN_STATE', error.message ?? '')
    : withoutEpoch(error);
}

export const txnOffsetCommitHandler = defineHandler(txnOffsetCommit, {
  async handle({ run, version }, { topics, groupInstanceId, ...request }) {
    const response = await run(requests.txnOffsetCommit, {
      ...request,
      groupInstanceId: groupInstanceId ?? '',
      expected: [],
      transactionVersion: version >= 5 ? 2 : 0,
      offsets: topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }) => ({
          topic: name,
          topicId: '',
          partition: partitionIndex,
          offset: committedOffset,
          leaderEpoch: committedLeaderEpoch,
          metadata: committedMetadata ?? '',
        })),
      ),
    });
    const results = (response.results ?? []).map(({ error }) => ({ error: withoutEpoch(error) }));
    return { topics: topicResults(topics, { results, error: errorIn(response, version) }) };
  },
  errorResponse: ({ topics }, error) => ({ topics: topicResults(topics, { error }) }),
});
