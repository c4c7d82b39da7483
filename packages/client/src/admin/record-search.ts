// Lets the leader of a partition search for records, so that the client need not read all of them.
import type { IsolationLevel } from '@tidemark/core';
import { logService } from '@tidemark/grpc';
import type { SearchRecordsResponseOutput } from '@tidemark/messages';
import type { RecordHeader } from '@tidemark/record';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { LeaderCalls } from '../metadata/leader-calls.ts';
import { wireIsolationLevel } from '../metadata/offset-lookup.ts';

export interface RecordSearchOptions extends TopicPartition {
  readonly fromOffset: number;
  /** The offset after the last one to search. */
  readonly endOffset: number;
  /**
   * Conditions as in `share.filter.selector`, such as `region = 'EU'`, or `JMSXGroupID = 'alice'` for the
   * key. A record must match all of them.
   */
  readonly selectors: readonly string[];
  /** Default: 500. */
  readonly maxRecords?: number | undefined;
  /** Default: read_uncommitted. */
  readonly isolationLevel?: IsolationLevel | undefined;
}

export interface FoundRecord extends TopicPartition {
  readonly offset: number;
  /** The leader epoch in which the record was appended. */
  readonly leaderEpoch: number;
  readonly timestampMs: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

export interface FoundRecords {
  readonly records: readonly FoundRecord[];
  /** Continue the search from here, unless it is the end of the range. */
  readonly nextOffset: number;
  /** Number of records searched, whether they match or not. */
  readonly searchedRecords: number;
  /** The stored size of the batches that were searched. */
  readonly searchedBytes: number;
  /**
   * Approximate size of the batches that were not read, because a search index shows that none of their
   * records match.
   */
  readonly skippedBytes: number;
}

export async function searchRecordsOf(
  calls: LeaderCalls,
  options: RecordSearchOptions,
  timeoutMs: number,
): Promise<FoundRecords> {
  const { topic, partition, selectors, maxRecords = 0, isolationLevel = 'read_uncommitted' } = options;
  const [response] = await calls.call<RecordSearchOptions, SearchRecordsResponseOutput>(
    [options],
    async (channel, _targets, requestTimeoutMs) => {
      const request = {
        topic,
        partition,
        fromOffset: options.fromOffset,
        endOffset: options.endOffset,
        selectors: [...selectors],
        maxRecords,
        isolationLevel: wireIsolationLevel(isolationLevel),
      };
      const settings = { timeoutMs: requestTimeoutMs };
      return { results: [await channel.unary(logService.SearchRecords, request, settings)] };
    },
    timeoutMs,
  );
  const { records, nextOffset, searchedRecords, searchedBytes, skippedBytes } = response!;
  return {
    nextOffset,
    searchedRecords,
    searchedBytes,
    skippedBytes,
    records: records.map(({ offset, leaderEpoch, timestampMs, key = null, value = null, headers }) => ({
      topic,
      partition,
      offset,
      leaderEpoch,
      timestampMs,
      key,
      value,
      headers: headers.map((header) => ({ key: header.key, value: header.value ?? null })),
    })),
  };
}
