// AlterReplicaLogDirs (KIP-113). A broker has a single log directory, so every replica is already in the
// right place, or its directory does not exist. kafka-reassign-partitions.sh names the directories when it
// rolls back a reassignment.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { groupByTopic, errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi, type RequestOf } from '../../wire/api.ts';
import { dedupeKeepingLast, partitionKey } from '../duplicate-items.ts';

const { array, int16, int32, string, struct } = kafkaTypes;

export const alterReplicaLogDirs = defineApi({
  key: 34,
  name: 'AlterReplicaLogDirs',
  versions: [1, 2],
  flexibleSince: 2,
  request: {
    dirs: array(struct({ path: string, topics: array(struct({ name: string, partitions: array(int32) })) })),
  },
  response: {
    throttleTimeMs: int32.or(0),
    results: array(
      struct({
        topicName: string,
        partitions: array(struct({ partitionIndex: int32, errorCode: int16 })),
      }),
    ),
  },
});

type CodeOf = (path: string, topic: string, partition: number) => number;

/**
 * Builds the response's results. `codeOf` returns the error code for moving one replica to the directory
 * `path`.
 */
const resultsOf = ({ dirs }: RequestOf<typeof alterReplicaLogDirs>, codeOf: CodeOf) =>
  groupByTopic(
    dedupeKeepingLast(
      dirs.flatMap(({ path, topics }) =>
        topics.flatMap(({ name, partitions }) =>
          partitions.map((partition) => ({ path, topic: name, partition })),
        ),
      ),
      partitionKey,
    ),
    ({ topic }) => topic,
    ({ path, topic, partition }) => ({
      partitionIndex: partition,
      errorCode: codeOf(path, topic, partition),
    }),
  ).map(({ topic, partitions }) => ({ topicName: topic, partitions }));

export const alterReplicaLogDirsHandler = defineHandler(alterReplicaLogDirs, {
  async handle({ run, context }, request) {
    const { logDirs: own = [] } = await run(requests.alterReplicaLogDirs, {});
    const codeOf: CodeOf = (path, topic, partition) => {
      if (!own.some((each) => each.path === path)) return errorTable.LOG_DIR_NOT_FOUND.code;
      const exists = context.metadata.image.topicByName(topic)?.partitions[partition] !== undefined;
      return exists ? 0 : errorTable.UNKNOWN_TOPIC_OR_PARTITION.code;
    };
    return { results: resultsOf(request, codeOf) };
  },
  errorResponse: (request, error) => ({ results: resultsOf(request, () => errorCode(error)) }),
});
