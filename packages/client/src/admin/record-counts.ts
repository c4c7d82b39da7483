// Lets the leaders of partitions count records. The difference of two offsets would include transaction
// markers, and aborted and compacted records.
import { logService } from '@tidemark/grpc';
import type { CountRecordsResultOutput } from '@tidemark/messages';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';

export interface RecordsToCount extends TopicPartition {
  readonly fromOffset: number;
}

export interface RecordCount extends TopicPartition {
  /**
   * The number of committed records. Records of open transactions are excluded, but committed records after
   * them are included.
   */
  readonly count: number;
  /**
   * True if `count` may be too high, because the leader read only the first records and assumed one record
   * for each later offset.
   */
  readonly isUpperBound: boolean;
  /** The offset of the first counted record. Absent if the leader did not read that record. */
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
