// Determines where a follower truncates its log after a diverging response (rule 1; KIP-101, KIP-279; Kafka's
// AbstractFetcherThread.getOffsetTruncationState). Uses only epochs and never the high watermark: a
// follower's high watermark is outdated, and truncating to it would lose committed records.

import type { Offset } from '@tidemark/core';
import type { DivergingEpoch } from './fetch-decision.ts';
import type { FollowerLog } from './partition-view.ts';

/**
 * Returns an upper bound of the common prefix of the two logs, at most the follower's log end offset. If the
 * follower does not have the epoch in the response, it truncates to the end of its next lower epoch, unless
 * the leader's epoch ends earlier. It then fetches again from there.
 */
export function truncationPoint(
  log: FollowerLog,
  { epoch, endOffset }: Omit<DivergingEpoch, 'type'>,
): Offset {
  const { nextOffset, latestEpoch } = log;
  // For the follower's latest epoch, use `nextOffset` as the end, because it includes queued writes.
  // `nextOffset` is also the bound if the follower's log has no matching epoch.
  const own = epoch === latestEpoch ? undefined : log.endOffsetForEpoch(epoch);
  return least(own?.endOffset ?? nextOffset, least(endOffset, nextOffset));
}

function least(one: Offset, other: Offset): Offset {
  return one < other ? one : other;
}
