// Converts the replica manager's results into fetch responses. Batches are returned as stored.

import { type Failure, isFailure } from '@tidemark/core';
import { failureDetail, type FetchPartitionResponse } from '@tidemark/messages';
import type { SessionPush } from '@tidemark/replica';

const NO_PARTS: readonly Uint8Array[] = [];
const NONE_ABORTED: FetchPartitionResponse['abortedTransactions'] = [];

/** The result for one partition, from the long poll or from a push. */
type Outcome = Omit<SessionPush, 'positionId'>;

export interface WirePartitionRef {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export function toFetchPartitionResponse(
  wire: WirePartitionRef,
  positionId: number,
  result: Outcome | Failure,
): FetchPartitionResponse {
  const outcome = isFailure(result) ? undefined : result;
  const failed = isFailure(result) ? result : outcome?.failure;
  const response: FetchPartitionResponse = {
    topic: outcome?.topic ?? wire.topic,
    topicId: outcome?.topicId ?? wire.topicId,
    partition: wire.partition,
    highWatermark: outcome?.highWatermark ?? -1,
    lastStableOffset: outcome?.lastStableOffset ?? -1,
    logStartOffset: outcome?.logStartOffset ?? -1,
    leaderEpoch: outcome?.leaderEpoch ?? -1,
    parts: outcome?.parts ?? NO_PARTS,
    sizeBytes: outcome?.sizeBytes ?? 0,
    positionId,
    abortedTransactions: outcome?.aborted ?? NONE_ABORTED,
    filtered: outcome?.scannedBytes !== undefined,
  };
  const preferredReadReplica = outcome?.preferredReadReplica;
  if (preferredReadReplica !== undefined) return { ...response, preferredReadReplica };
  if (failed === undefined) return response;
  const currentLeader = outcome?.leaderHint;
  return Object.assign(response, { error: failureDetail(failed) }, currentLeader && { currentLeader });
}
