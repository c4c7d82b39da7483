// OffsetFetch. Since version 8, a request names several groups. Topics are identified by ID from version 10 on, before by name.

import { checkDuplicates, requests } from '@tidemark/api';
import { errorTable, TidemarkError } from '@tidemark/core';
import type { CommittedOffset, FetchOffsetsResponse } from '@tidemark/messages';
import { offsetFetch } from '../../messages/offset-fetch.ts';
import { byTopic, errorCode, serve, type KafkaCall } from '../../server/handler.ts';
import type { RequestOf } from '../../wire/api.ts';
import { distinct, partitionKey } from '../repeats.ts';

const { COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, TOPIC_AUTHORIZATION_FAILED } = errorTable;

/** Other requests get a turn after this many offsets. */
const OFFSETS_PER_TURN = 10_000;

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
  /** Since version 9, for members with the new group protocol. */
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
const refusedOffsets = ({ topics }: Group, error: CommittedOffset['error'] = null): CommittedOffset[] =>
  partitionsOf(topics ?? []).map((place) => ({ ...place, offset: -1, error }));

async function fetchGroup(
  call: KafkaCall,
  group: Group,
  requireStable: boolean,
): Promise<FetchOffsetsResponse> {
  const { groupId, topics } = group;
  const wanted = distinct(partitionsOf(topics ?? []), partitionKey);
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
  // In this protocol, each topic has its own error.
  if (topics.length === 1) return { offsets: refusedOffsets(group, response.error) };
  const offsets: CommittedOffset[] = [];
  for (const topic of topics) {
    const one = await fetchGroup(call, { ...group, topics: [topic] }, requireStable);
    if (one.error != null) return one;
    offsets.push(...(one.offsets ?? []));
  }
  return { offsets };
}

function groupAnswer(group: Group, { error, offsets = [] }: FetchOffsetsResponse, version: number) {
  // Version 1 has errors of partitions only.
  const found = error != null && version < 2 ? refusedOffsets(group, error) : offsets;
  const topics = byTopic(
    // As in Kafka, topics with an error follow the others.
    [...found.filter((each) => each.error == null), ...found.filter((each) => each.error != null)],
    ({ topic = '', topicId = '' }) => (version >= 10 ? topicId : topic),
    ({ partition = 0, offset = -1, leaderEpoch = -1, metadata = '', error: refused, ...rest }) => ({
      partitionIndex: partition,
      // This protocol has no other way to start a group at the beginning.
      committedOffset: rest.startsAtBeginning === true ? 0 : offset,
      committedLeaderEpoch: leaderEpoch,
      metadata,
      errorCode: codeOf(refused),
    }),
  );
  return {
    groupId: group.groupId,
    errorCode: codeOf(error),
    topics: topics.map(({ first, partitions }) => ({
      ...{ name: first.topic ?? '', topicId: first.topicId ?? '', partitions },
    })),
  };
}

/** Clients do not expect COORDINATOR_NOT_AVAILABLE here. With both errors they look up the coordinator again. */
function codeOf(error: CommittedOffset['error']): number {
  const code = errorCode(error);
  return code === COORDINATOR_NOT_AVAILABLE.code ? NOT_COORDINATOR.code : code;
}

/** Before version 8, the fields of the only group are part of the response itself. */
const responseOf = (groups: readonly ReturnType<typeof groupAnswer>[]) => ({ ...groups[0], groups });

export const offsetFetchHandler = serve(offsetFetch, {
  async handle(call, request) {
    const answers: ReturnType<typeof groupAnswer>[] = [];
    const groups = groupsOf(request, call.version);
    const error = checkDuplicates(
      groups.map(({ groupId }) => groupId),
      'groups',
    );
    if (error !== undefined) throw TidemarkError.from(error);
    let offsetsInTurn = 0;
    for (const group of groups) {
      const fetched = await fetchGroup(call, group, request.requireStable);
      answers.push(groupAnswer(group, fetched, call.version));
      offsetsInTurn += 1 + (fetched.offsets?.length ?? 0);
      if (offsetsInTurn < OFFSETS_PER_TURN) continue;
      offsetsInTurn = 0;
      await new Promise<void>((resolve) => call.context.clock.setTimer(0, resolve));
    }
    return responseOf(answers);
  },
  refuse: (request, error, version) =>
    responseOf(groupsOf(request, version).map((group) => groupAnswer(group, { error }, version))),
});
