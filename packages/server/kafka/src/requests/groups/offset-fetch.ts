// OffsetFetch. Since version 8, a request names several groups. Topics are identified by ID from version 10
// on, before by name.

import { checkDuplicateIds, longWork, requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { failureDetail, type CommittedOffset, type FetchOffsetsResponse } from '@tidemark/messages';
import { groupByTopic, errorCode, defineHandler, type KafkaCall } from '../../server/handler.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';
import { dedupeItems, partitionKey } from '../duplicate-items.ts';

const { array, boolean, int16, int32, int64, string, struct, uuid } = kafkaTypes;

export const offsetFetch = defineApi({
  key: 9,
  name: 'OffsetFetch',
  versions: [1, 10],
  flexibleSince: 6,
  request: {
    groupId: string.until(7),
    topics: array(struct({ name: string, partitionIndexes: array(int32) }))
      .nullable(2)
      .until(7),
    groups: array(
      struct({
        groupId: string,
        memberId: string.nullable().or(null).since(9),
        memberEpoch: int32.or(-1).since(9),
        topics: array(
          struct({ name: string.until(9), topicId: uuid.since(10), partitionIndexes: array(int32) }),
        ).nullable(),
      }),
    ).since(8),
    requireStable: boolean.since(7),
  },
  response: {
    throttleTimeMs: int32.or(0).since(3),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            committedOffset: int64,
            committedLeaderEpoch: int32.or(-1).since(5),
            metadata: string.nullable(),
            errorCode: int16,
          }),
        ),
      }),
    )
      .or([])
      .until(7),
    errorCode: int16.or(0).since(2).until(7),
    groups: array(
      struct({
        groupId: string,
        topics: array(
          struct({
            name: string.until(9),
            topicId: uuid.since(10),
            partitions: array(
              struct({
                partitionIndex: int32,
                committedOffset: int64,
                committedLeaderEpoch: int32.or(-1),
                metadata: string.nullable(),
                errorCode: int16,
              }),
            ),
          }),
        ),
        errorCode: int16,
      }),
    ).since(8),
  },
});

const { COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, TOPIC_AUTHORIZATION_FAILED } = errorTable;

/** The handler fetches at most about this many named offsets in one turn of the event loop. */
const OFFSETS_PER_TURN = 10_000;
/** This many offsets count as one item of `LongWork`. */
const OFFSETS_PER_ITEM = 64;

type Request = RequestOf<typeof offsetFetch>;

interface Topic {
  readonly name: string;
  readonly topicId?: string;
  readonly partitionIndexes: readonly number[];
}

interface Group {
  readonly groupId: string;
  /** Null for all topics. */
  readonly topics: readonly Topic[] | null;
  /** Since version 9, for members with the consumer protocol. */
  readonly memberId?: string | null;
  readonly memberEpoch?: number;
}

const groupsOf = (request: Request, version: number): readonly Group[] =>
  version < 8 ? [request] : request.groups;

const partitionsOf = (topics: readonly Topic[]) =>
  topics.flatMap(({ name, topicId = '', partitionIndexes }) =>
    partitionIndexes.map((partition) => ({ topic: name, topicId, partition })),
  );

/** The same error for each requested partition. */
const rejectedOffsets = ({ topics }: Group, error: CommittedOffset['error'] = null): CommittedOffset[] =>
  partitionsOf(topics ?? []).map((topicPartition) => ({ ...topicPartition, offset: -1, error }));

async function fetchGroup(
  call: KafkaCall,
  group: Group,
  requireStable: boolean,
): Promise<FetchOffsetsResponse> {
  const { groupId, topics } = group;
  const wanted = dedupeItems(partitionsOf(topics ?? []), partitionKey);
  const response = await call.run(requests.fetchOffsets, {
    groupId,
    partitions: wanted.items,
    allPartitions: topics === null,
    requireStable,
    memberId: group.memberId ?? '',
    memberEpoch: group.memberEpoch ?? -1,
  });
  if (topics === null) return response;
  if (response.error?.code !== TOPIC_AUTHORIZATION_FAILED.code) {
    return { ...response, offsets: wanted.repeat(response.offsets ?? []) };
  }
  // The `api` package rejects the whole request if one topic is not authorized, but Kafka reports that error
  // per topic. So each topic is fetched separately.
  if (topics.length === 1) return { offsets: rejectedOffsets(group, response.error) };
  const offsets: CommittedOffset[] = [];
  for (const topic of topics) {
    const one = await fetchGroup(call, { ...group, topics: [topic] }, requireStable);
    if (one.error != null) return one;
    offsets.push(...(one.offsets ?? []));
  }
  return { offsets };
}

function groupResponse(group: Group, { error, offsets = [] }: FetchOffsetsResponse, version: number) {
  // Version 1 has no group-level error code, so the error is repeated for each partition.
  const found = error != null && version < 2 ? rejectedOffsets(group, error) : offsets;
  const topics = groupByTopic(
    // As in Kafka, topics with an error follow the others.
    [...found.filter((each) => each.error == null), ...found.filter((each) => each.error != null)],
    ({ topic = '', topicId = '' }) => (version >= 10 ? topicId : topic),
    ({ partition = 0, offset = -1, leaderEpoch = -1, metadata = '', error, startsAtBeginning }) => ({
      partitionIndex: partition,
      // Reporting a committed offset of 0 is the only way in which the Kafka protocol can make a group start
      // at the beginning.
      committedOffset: startsAtBeginning === true ? 0 : offset,
      committedLeaderEpoch: leaderEpoch,
      metadata,
      errorCode: codeOf(error),
    }),
  );
  return {
    groupId: group.groupId,
    errorCode: codeOf(error),
    topics: topics.map(({ first, partitions }) => ({
      name: first.topic ?? '',
      topicId: first.topicId ?? '',
      partitions,
    })),
  };
}

type GroupResponse = ReturnType<typeof groupResponse>;

/**
 * Splits the requested partitions of a group into slices that are small enough for one turn of the event loop
 * (see `OFFSETS_PER_TURN`). Yields at least one slice.
 */
function* slicesOf(group: Group): Iterable<Group> {
  let topics: Topic[] = [];
  let count = 0;
  for (const topic of group.topics ?? []) {
    for (let at = 0; at < topic.partitionIndexes.length; at += OFFSETS_PER_TURN) {
      if (count >= OFFSETS_PER_TURN) {
        yield { ...group, topics };
        [topics, count] = [[], 0];
      }
      const partitionIndexes = topic.partitionIndexes.slice(at, at + OFFSETS_PER_TURN);
      topics.push({ ...topic, partitionIndexes });
      count += partitionIndexes.length;
    }
  }
  yield count === 0 ? group : { ...group, topics };
}

/** Combines the responses for the slices of a group. An error of one slice is the error of the group. */
function joined(parts: readonly GroupResponse[]): GroupResponse {
  if (parts.length === 1) return parts[0]!;
  const failed = parts.find((part) => part.errorCode !== 0);
  const topics = new Map<string, GroupResponse['topics'][number]>();
  for (const topic of parts.flatMap((part) => part.topics)) {
    const key = `${topic.name}/${topic.topicId}`;
    const before = topics.get(key)?.partitions;
    topics.set(key, before === undefined ? topic : { ...topic, partitions: before.concat(topic.partitions) });
  }
  // A failed slice contains topics only in version 1, where each partition carries the error. In later
  // versions, the failed slice is the whole response for the group.
  return failed?.topics.length === 0 ? failed : { ...(failed ?? parts[0]!), topics: [...topics.values()] };
}

/**
 * Returns the error code, with NOT_COORDINATOR in place of COORDINATOR_NOT_AVAILABLE, which clients do not
 * expect from OffsetFetch. Both errors mean that the client must look up the coordinator again.
 */
function codeOf(error: CommittedOffset['error']): number {
  const code = errorCode(error);
  return code === COORDINATOR_NOT_AVAILABLE.code ? NOT_COORDINATOR.code : code;
}

/** Before version 8, the fields of the only group are part of the response itself. */
const responseOf = (groups: readonly GroupResponse[]) => ({ ...groups[0], groups });

export const offsetFetchHandler = defineHandler(offsetFetch, {
  async handle(call, request) {
    const responses: GroupResponse[] = [];
    const groups = groupsOf(request, call.version);
    const error = checkDuplicateIds(
      groups.map(({ groupId }) => groupId),
      'groups',
    );
    const work = longWork(call.context, call.caller);
    for (const group of groups) {
      const parts: GroupResponse[] = [];
      for (const slice of slicesOf(group)) {
        const fetched: FetchOffsetsResponse =
          error === undefined
            ? await fetchGroup(call, slice, request.requireStable)
            : { error: failureDetail(error) };
        parts.push(groupResponse(slice, fetched, call.version));
        await work.step(1 + (fetched.offsets?.length ?? 0) / OFFSETS_PER_ITEM);
      }
      responses.push(joined(parts));
    }
    return responseOf(responses);
  },
  errorResponse: (request, error, version) =>
    responseOf(groupsOf(request, version).map((group) => groupResponse(group, { error }, version))),
});
