// DescribeLogDirs: the log directory of this broker and the sizes of its replicas.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { groupByTopic, errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { array, boolean, int16, int32, int64, string, struct } = kafkaTypes;

export const describeLogDirs = defineApi({
  key: 35,
  name: 'DescribeLogDirs',
  versions: [1, 5],
  flexibleSince: 2,
  request: {
    topics: array(struct({ topic: string, partitions: array(int32) })).nullable(),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16.since(3),
    results: array(
      struct({
        errorCode: int16,
        logDir: string,
        topics: array(
          struct({
            name: string,
            partitions: array(
              struct({ partitionIndex: int32, partitionSize: int64, offsetLag: int64, isFutureKey: boolean }),
            ),
          }),
        ),
        totalBytes: int64.or(-1).since(4),
        usableBytes: int64.or(-1).since(4),
        isCordoned: boolean.since(5),
      }),
    ),
  },
});

export const describeLogDirsHandler = defineHandler(describeLogDirs, {
  async handle({ run }, { topics }) {
    const { logDirs = [] } = await run(requests.describeLogDirs, {});
    const names = [...new Set(topics?.map(({ topic }) => topic))];
    const { replicas = [] } =
      topics !== null && names.length === 0
        ? {}
        : await run(requests.describeReplicas, { topics: names, retired: false });
    const requested = new Set(
      topics?.flatMap(({ topic, partitions }) => partitions.map((each) => `${each} ${topic}`)),
    );
    const isRequested = (name: string, partition: number): boolean =>
      topics === null || requested.has(`${partition} ${name}`);
    const held = groupByTopic(
      replicas.filter(
        ({ topic = '', partition = 0, error }) => error == null && isRequested(topic, partition),
      ),
      ({ topic = '' }) => topic,
      ({ partition = 0, sizeBytes = 0, highWatermark = 0, logEndOffset = 0 }) => ({
        partitionIndex: partition,
        partitionSize: sizeBytes,
        offsetLag: Math.max(0, highWatermark - logEndOffset),
        isFutureKey: false,
      }),
    );
    return {
      errorCode: 0,
      // A broker has a single log directory.
      results: logDirs.slice(0, 1).map(({ path = '', error, totalBytes = -1, usableBytes = -1 }) => ({
        errorCode: errorCode(error),
        logDir: path,
        totalBytes,
        usableBytes,
        isCordoned: false,
        topics: held.map(({ topic, partitions }) => ({ name: topic, partitions })),
      })),
    };
  },
  errorResponse: (_request, error) => ({ errorCode: errorCode(error), results: [] }),
});
