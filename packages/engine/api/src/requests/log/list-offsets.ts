// LogService.ListOffsets: looks up offsets by timestamp, or the start or end offset of a partition.

import { failure, type Failure, isFailure } from '@tidemark/core';
import { failureDetail, type ListOffsetsRequestOutput, type ListOffsetsResponse } from '@tidemark/messages';
import type { OffsetQuery } from '@tidemark/replica';
import { onTopics } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { checkEpoch, handlePartitionsInTurns } from '../partition-validation.ts';
import { isolationLevelOf } from './isolation-level.ts';
import { checkReaderGroup } from './reader-filter.ts';

function query(timestampMs: number): OffsetQuery | Failure {
  switch (timestampMs) {
    case -1:
      return { kind: 'end' };
    case -2:
      return { kind: 'start' };
    case -3:
      return { kind: 'max-timestamp' };
    case -4:
      return { kind: 'local-start' };
    case -5:
      return { kind: 'last-uploaded' };
    case -6:
      return { kind: 'next-upload' };
    default:
      return timestampMs >= 0 && Number.isSafeInteger(timestampMs)
        ? { kind: 'timestamp', timestampMs }
        : failure(
            'INVALID_REQUEST',
            `timestamp_ms ${timestampMs} is neither a time in milliseconds nor -1 (end), -2 (start), -3 (largest timestamp), -4 (local start), -5 (last uploaded), -6 (next upload)`,
          );
  }
}

export const listOffsets = defineRequest({
  name: 'ListOffsets',
  cost: perEntry,
  allow: onTopics('partitions', 'describe'),
  async handle(
    context: BrokerContext,
    request: ListOffsetsRequestOutput,
    call: ApiCall,
  ): Promise<ListOffsetsResponse> {
    const isolationLevel = isolationLevelOf(request.isolationLevel);
    const groupId = request.groupId || undefined;
    const denied = groupId === undefined ? undefined : checkReaderGroup(context, call.caller, groupId);
    const results = await handlePartitionsInTurns(
      longWork(context, call.caller),
      request.partitions,
      (wire, address) => {
        if (denied !== undefined) return denied;
        const currentLeaderEpoch = checkEpoch(wire.currentLeaderEpoch, 'current_leader_epoch');
        if (isFailure(currentLeaderEpoch)) return currentLeaderEpoch;
        const requested = query(wire.timestampMs);
        return isFailure(requested)
          ? requested
          : { address, currentLeaderEpoch, query: requested, isolationLevel, groupId };
      },
      (accepted) => context.replicas.listOffsets(accepted),
      ({ topic, topicId, partition }, result) =>
        isFailure(result)
          ? {
              topic,
              topicId,
              partition,
              error: failureDetail(result),
              offset: -1,
              timestampMs: -1,
              leaderEpoch: -1,
            }
          : {
              topic: result.topic ?? topic,
              topicId: result.topicId ?? topicId,
              partition,
              error: result.failure === undefined ? null : failureDetail(result.failure),
              offset: result.offset,
              timestampMs: result.timestampMs,
              leaderEpoch: result.leaderEpoch,
              bound: result.isBound === true,
            },
    );
    return { results };
  },
});
