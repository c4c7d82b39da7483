// `lastFetchedEpoch` of Fetch (KIP-595): the client names the leader epoch of the last record that it has
// read. If the log does not contain what the client has read, the response has no records but reports where
// the two diverge.

import { requests } from '@tidemark/api';
import { errorTable } from '@tidemark/core';
import type { FetchPartitionResponse, FetchPartitionOutput } from '@tidemark/messages';
import type { FetchedPartition, FetchResult } from '../server/fetch-session.ts';
import type { KafkaCall } from '../server/handler.ts';

/**
 * A fetch offset beyond the end of any log. A fetch at this offset goes through all other checks, then fails
 * immediately with OFFSET_OUT_OF_RANGE, and still reports the partition's offsets.
 */
export const OUT_OF_RANGE_OFFSET = Number.MAX_SAFE_INTEGER;

export interface CheckedFetch {
  readonly partitions: readonly FetchPartitionOutput[];
  /**
   * Takes the fetch results for `partitions`, in the same order, and reports the diverging epoch for each
   * partition where the client has diverged from the log.
   */
  complete(results: readonly FetchPartitionResponse[]): readonly FetchResult[];
}

export const hasLastFetchedEpoch = ({ lastFetchedEpoch = -1 }: FetchedPartition): boolean =>
  lastFetchedEpoch >= 0;

export async function checkDivergingEpochs(
  { run }: Pick<KafkaCall, 'run'>,
  requested: readonly FetchedPartition[],
): Promise<CheckedFetch> {
  const checked = requested.filter(hasLastFetchedEpoch);
  const { results = [] } = await run(requests.offsetForLeaderEpoch, {
    partitions: checked.map(({ topic, topicId, partition, currentLeaderEpoch = -1, lastFetchedEpoch }) => ({
      topic,
      topicId,
      partition,
      currentLeaderEpoch,
      leaderEpoch: lastFetchedEpoch!,
    })),
  });
  const mismatches = new Map(
    checked.flatMap((wanted, at) => {
      const { error, leaderEpoch: epoch = -1, endOffset = -1 } = results[at]!;
      // If this broker is a follower, the fetch can proceed, because a follower compares the epochs during
      // the read itself. Should the broker become the leader before the read, it rejects the client's
      // outdated `currentLeaderEpoch`.
      const isFollower = error?.code === errorTable.NOT_LEADER_OR_FOLLOWER.code;
      if (isFollower && (wanted.currentLeaderEpoch ?? -1) >= 0) return [];
      const isMatch = error == null && epoch >= wanted.lastFetchedEpoch! && endOffset >= wanted.fetchOffset;
      return isMatch ? [] : [[wanted, { error, epoch, endOffset }] as const];
    }),
  );
  return {
    partitions: requested.map((each) =>
      mismatches.has(each) ? { ...each, fetchOffset: OUT_OF_RANGE_OFFSET } : each,
    ),
    complete: (fetched) =>
      fetched.map((result, at) => {
        const wanted = requested[at]!;
        const mismatch = mismatches.get(wanted);
        const { error, ...offsets } = result;
        if (mismatch === undefined || error?.code !== errorTable.OFFSET_OUT_OF_RANGE.code) return result;
        // The epoch lookup failed, but this broker became the leader before the fetch ran. Return the
        // lookup's error, so that the client retries.
        if (mismatch.error != null) return { ...result, error: { ...error, ...mismatch.error } };
        const { epoch, endOffset } = mismatch;
        const isUnknown = endOffset < 0 || wanted.fetchOffset < result.logStartOffset;
        return isUnknown ? result : { ...offsets, divergingEpoch: { epoch, endOffset } };
      }),
  };
}
