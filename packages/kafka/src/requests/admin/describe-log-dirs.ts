// DescribeLogDirs: the log directory of this broker and the sizes of its replicas.

import { requests } from '@tidemark/api';
import { describeLogDirs } from '../../messages/describe-log-dirs.ts';
import { byTopic, errorCode, serve } from '../../server/handler.ts';

export const describeLogDirsHandler = serve(describeLogDirs, {
  async handle({ run }, { topics }) {
    const { logDirs = [] } = await run(requests.describeLogDirs, {});
    const names = (topics ?? []).map(({ topic }) => topic);
    const { replicas = [] } =
      topics !== null && names.length === 0 ? {} : await run(requests.describeReplicas, { topics: names });
    const isAsked = (name: string, partition: number): boolean =>
      topics?.some(({ topic, partitions }) => topic === name && partitions.includes(partition)) ?? true;
    const held = byTopic(
      replicas.filter(({ topic = '', partition = 0, error }) => error == null && isAsked(topic, partition)),
      ({ topic = '' }) => topic,
      ({ partition = 0, sizeBytes = 0, lag = 0 }) => ({
        partitionIndex: partition,
        partitionSize: sizeBytes,
        offsetLag: lag,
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
  refuse: (_request, error) => ({ errorCode: errorCode(error), results: [] }),
});
