// OffsetCommit. Topics are identified by ID from version 10 on, before by name. Only versions up to 4 have a
// retention time (KIP-211).

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { errorDetail, type CommitOffsetsResponse } from '@tidemark/messages';
import { defineHandler } from '../../server/handler.ts';
import { topicResults } from './offset-results.ts';
import { defineApi } from '../../wire/api.ts';

const { array, freeText, int16, int32, int64, string, struct, uuid } = kafkaTypes;

export const offsetCommit = defineApi({
  key: 8,
  name: 'OffsetCommit',
  versions: [2, 10],
  flexibleSince: 8,
  request: {
    groupId: string,
    generationIdOrMemberEpoch: int32,
    memberId: string,
    groupInstanceId: string.nullable().or(null).since(7),
    retentionTimeMs: int64.or(-1).until(4),
    topics: array(
      struct({
        name: string.until(9),
        topicId: uuid.since(10),
        partitions: array(
          struct({
            partitionIndex: int32,
            committedOffset: int64,
            committedLeaderEpoch: int32.or(-1).since(6),
            committedMetadata: freeText.nullable(),
          }),
        ),
      }),
    ),
  },
  response: {
    throttleTimeMs: int32.or(0).since(3),
    topics: array(
      struct({
        name: string.until(9),
        topicId: uuid.since(10),
        partitions: array(struct({ partitionIndex: int32, errorCode: int16 })),
      }),
    ),
  },
});

const DEFAULT_RETENTION = -1;

/** Clients of versions before 9 do not expect GROUP_ID_NOT_FOUND (KIP-848). */
function errorIn({ error = null }: CommitOffsetsResponse, version: number) {
  const isUnknownGroup = error?.code === errorTable.GROUP_ID_NOT_FOUND.code;
  return isUnknownGroup && version < 9 ? errorDetail('ILLEGAL_GENERATION', error.message ?? '') : error;
}

export const offsetCommitHandler = defineHandler(offsetCommit, {
  async handle(
    { run, version },
    { groupId, generationIdOrMemberEpoch, memberId, groupInstanceId, retentionTimeMs, topics },
  ) {
    const response = await run(requests.commitOffsets, {
      groupId,
      generationId: generationIdOrMemberEpoch,
      memberId,
      groupInstanceId: groupInstanceId ?? '',
      // Versions before 9 cannot report STALE_MEMBER_EPOCH, so they are limited to the classic group
      // protocol.
      isClassicOnly: version < 9,
      ...(retentionTimeMs === DEFAULT_RETENTION ? {} : { retentionMs: retentionTimeMs }),
      offsets: topics.flatMap(({ name, topicId, partitions }) =>
        partitions.map(({ partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }) => ({
          topic: name,
          topicId,
          partition: partitionIndex,
          offset: committedOffset,
          leaderEpoch: Math.max(-1, committedLeaderEpoch),
          metadata: committedMetadata ?? '',
        })),
      ),
    });
    return { topics: topicResults(topics, { ...response, error: errorIn(response, version) }) };
  },
  errorResponse: ({ topics }, error) => ({ topics: topicResults(topics, { error }) }),
});
