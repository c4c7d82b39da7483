// Prepares offset requests for the group state machine: adds topic ids to offsets, and splits a request that
// is too large for one batch. Contract: one response, with a result for each partition in request order.

import type { MetadataImage } from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import type { OffsetPartition } from '@tidemark/group';
import type { PendingResponse } from '../coordinator/pending-requests.ts';
import {
  mergeOffsetsResponses,
  splitOffsetsRequest,
  type GroupResponse,
  type OffsetsRequest,
  type OffsetChunkLimits,
} from './offset-chunks.ts';
import { resolveOffsetTopic } from './offset-topics.ts';

/** Passes a request to the groups immediately. */
export type SendGroupRequest = (request: OffsetsRequest) => PendingResponse<GroupResponse>;

/** Nonexistent partitions fail individually. The group accepts or rejects the rest. */
export function sendForExistingPartitions<PartitionRef extends OffsetPartition>(
  topicPartitions: readonly PartitionRef[],
  image: MetadataImage,
  send: (existing: readonly PartitionRef[]) => PendingResponse<GroupResponse>,
): PendingResponse<GroupResponse> {
  const checked = topicPartitions.map((topicPartition) => resolveOffsetTopic(image, topicPartition));
  const pending = send(checked.filter((each): each is PartitionRef => !isFailure(each)));
  if (!checked.some(isFailure)) return pending;
  const response = pending.response.then((response): GroupResponse => {
    if (!response.ok || !('partitions' in response)) return response;
    let next = 0;
    const partitions = topicPartitions.map(({ topic, partition }, at) => {
      const rejected = checked[at]!;
      return isFailure(rejected) ? { topic, partition, outcome: rejected } : response.partitions[next++]!;
    });
    return { ok: true, partitions };
  });
  return { response, cancel: () => pending.cancel() };
}

export function sendInChunks(
  request: OffsetsRequest,
  limits: OffsetChunkLimits,
  send: SendGroupRequest,
): PendingResponse<GroupResponse> {
  const pendingResponses = splitOffsetsRequest(request, limits).map(send);
  if (pendingResponses.length === 1) return pendingResponses[0]!;
  const response = Promise.all(pendingResponses.map((pending) => pending.response)).then(
    mergeOffsetsResponses,
  );
  return { response, cancel: () => pendingResponses.forEach((pending) => pending.cancel()) };
}
