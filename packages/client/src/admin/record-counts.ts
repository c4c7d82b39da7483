// Lets the leaders of partitions count records. The difference of two offsets would include transaction markers, and aborted and compacted records.
import { logService } from '@tidemark/grpc';
import type { CountRecordsResultOutput } from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';

export interface RecordsToCount extends TopicPartition {
  readonly fromOffset: number;
}

export interface RecordCount extends TopicPartition {
  /** Without the records of open transactions, but with committed ones behind them. */
  readonly count: number;
  /** The leader has read only the first records, and counted each later offset as one. */
  readonly isUpperBound: boolean;
  /** Of the first counted record, if the leader has read it. */
  readonly firstOffset?: number | undefined;
  readonly firstTimestampMs?: number | undefined;
  readonly lastStableOffset: number;
  readonly highWatermark: number;
}

export async function countRecordsOf(
  calls: LeaderCalls,
  targets: readonly RecordsToCount[],
  apiTimeoutMs: number,
): Promise<readonly RecordCount[]> {
  const results = await calls.call<RecordsToCount, CountRecordsResultOutput>(
    targets,
    (channel, partitions, timeoutMs) =>
      channel.unary(logService.CountRecords, { partitions: [...partitions] }, { timeoutMs }),
    apiTimeoutMs,
  );
  return results.map(({ error: _error, topicId: _topicId, ...count }) => count);
}
